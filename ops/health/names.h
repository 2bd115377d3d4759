// Names processes, regions and tasks in findings.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::health {

// Returns "store 3", "stores 3, 4" or "stores 1, 2, ... and 90 more". `count` is the total number,
// which may be larger than the list.
std::string IdsText(std::string_view noun, const std::vector<uint64_t>& ids, uint64_t count);

// A gateway escapes its host name itself, because protobuf needs UTF-8. So this escapes only the
// bytes that still can't be printed.
std::string GatewayHost(const pd::v1::GatewayReport& report);

// Returns "gateway a:1 on x", or "gateways a:1 on x, b:1 on y and 5 more".
std::string GatewayNames(const std::vector<const pd::v1::GatewayStatus*>& gateways);

// Returns "repair", "move" and so on. Empty for a kind of a newer program.
std::string_view TaskKindName(pd::v1::TaskKind kind);

}  // namespace nokv::health
