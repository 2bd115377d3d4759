// Reads `maxmemory` and the settings that belong to it, for CONFIG SET and the command line.
//
// Thread-safety: as Host.
#pragma once

#include "engine/base/status.h"
#include "gateway/backend/eviction/size_limit.h"

#include <string>
#include <string_view>

namespace nokv::command {

struct Host;

inline constexpr std::string_view kWhyClustersDontEvict =
    "a cluster evicts no keys, because no gateway sees all reads or the size of the data: give "
    "keys an expiry, or run the cache as an embedded gateway";

// Ignores case. The error lists the policies.
absl::StatusOr<backend::EvictionPolicy> ParseEvictionPolicy(std::string_view name);

// Returns the error text if `maxmemory` or `maxmemory-policy` can't have this value; empty if it
// can.
std::string WhyNotLimit(const Host& host, std::string_view name, std::string_view value);

// Passes the values in `host.config.settings`, which must be valid, to the backend. Rewrites them
// as CONFIG GET shows them.
void ApplyLimitSettings(Host& host);

}  // namespace nokv::command
