// The GC hold of a continuous backup is named "nokv-follow/PLACE". Its timestamp can be restored.
//
// The hold also shows the backup's lag, so it stays until it is released. But it keeps no versions
// while a disk is full, or while its timestamp is older than its time to live.
//
// Thread-safety: constants and a pure function.
#pragma once

#include <cstdint>
#include <string_view>

namespace nokv::pd {

inline constexpr std::string_view kFollowHoldPrefix = "nokv-follow/";

// A longer lag is a warning. An idle cluster's backup advances every 10 s.
inline constexpr uint64_t kFollowLagMsMax = 60'000;

inline std::string_view PlaceOfFollowHold(std::string_view name) {
  return name.substr(name.find('/') + 1);
}

}  // namespace nokv::pd
