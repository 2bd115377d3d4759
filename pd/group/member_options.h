// The options and dependencies of a member of PD.
//
// Thread-safety: plain value types.
#pragma once

#include "engine/base/health.h"
#include "lib/auth/users/user_set.h"
#include "pd/group/member_network.h"
#include "pd/server/placement_driver.h"
#include "proto/meta.pb.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nokv::pd {

// A new leader waits for the time mark of the old one, so the window is as short as an election. A
// single PD uses the longer window of `TimestampOptions`.
inline constexpr uint64_t kGroupWindowMs = 200;

struct MemberOptions {
  PlacementOptions placement = {};
  std::vector<Region> first_regions = {};  // See PlacementDriver::Bootstrap().
  std::string address = {};                // Where other members and clients reach this one.

  // An empty directory joins the cluster of these PDs. The list may contain `address`, so that all
  // members get the same one. Then `nokv init` creates the cluster at the first.
  std::vector<std::string> join = {};

  // For tests without `join`: Open() creates a cluster in an empty directory.
  bool skips_init = false;

  uint64_t log_entries_kept = 4096;  // A member that lacks older entries copies all records.
  uint64_t page_bytes = 1 << 20;     // Of such a copy.

  // Not 0: the directory must belong to this cluster, or join it. It refuses `nokv init`.
  uint64_t expected_cluster_id = 0;

  // 0 if any cluster will do.
  uint64_t required_cluster_id() const {
    return expected_cluster_id != 0 ? expected_cluster_id : placement.cluster_id;
  }
};

// All must outlive the member.
struct MemberEnvironment {
  vfs::FileSystem& files;
  Clock& clock;
  Random& random;      // Nobody else may use it.
  Executor& executor;  // As in PlacementEnvironment. It needs at least two threads, or none.
  Executor& database_executor;
  Executor& log_executor;  // Writes the Raft log. It should have a thread of its own.
  MemberNetwork& network;
  users::Directory* directory = nullptr;  // The member publishes its users here.
  // Tells how the process protects its port. It is called often, on any thread. Unset for no TLS.
  std::function<meta::v1::ProcessSecurity()> security = {};
  // Tells about damage in the directory. Called by Tick() and GetMembers(). May be empty.
  std::function<meta::v1::ScrubStatus()> scrub = {};
  // Tells the faults that the member can't find itself. Called like `security`. May be empty.
  std::function<HealthFaults()> faults = {};
};

}  // namespace nokv::pd
