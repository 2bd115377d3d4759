// Formats the state of TLS and of the users for `nokv status`.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace nokv::cli {

// Returns one line with the TLS mode, and whether authentication is enabled.
std::string SecurityText(const pd::v1::StatusResponse& status,
                         const pd::v1::MembersResponse& members);

nlohmann::ordered_json SecurityJson(const pd::v1::StatusResponse& status,
                                    const pd::v1::MembersResponse& members);

}  // namespace nokv::cli
