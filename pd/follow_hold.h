// The GC hold of a continuous backup is named "nokv-follow/PLACE#ID". Its timestamp can be
// restored. The ID tells followers apart whose places have the same name on different servers.
// Followers of version 0.1.0 have none.
//
// The hold also shows the backup's lag, so it stays until it is released. But it keeps no versions
// while its timestamp is older than its time to live, or than kFollowLagMsMax while a disk is full.
//
// Thread-safety: constants and a pure function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv::pd {

inline constexpr std::string_view kFollowHoldPrefix = "nokv-follow/";
inline constexpr size_t kFollowerIdBytes = 8;

// A longer lag is a warning. An idle cluster's backup advances every 10 s.
inline constexpr uint64_t kFollowLagMsMax = 60'000;

struct BackupFollower {
  std::string_view place = {};
  std::string_view id = {};
};

inline BackupFollower FollowerOfHold(std::string_view name) {
  name.remove_prefix(name.find('/') + 1);
  const size_t mark = name.rfind('#');
  if (mark == std::string_view::npos || name.size() - mark != 1 + kFollowerIdBytes) return {name};
  return {name.substr(0, mark), name.substr(mark + 1)};
}

}  // namespace nokv::pd
