// The options, the states and the result of copying a running Redis.
//
// Thread-safety: values.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/options.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/cluster/cluster_restore.h"
#include "ops/import/follow/source_link.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace nokv::backup {

// The functions of ClusterRestore for one cluster.
struct ClusterTarget {
  std::function<absl::Status(const RestoreOptions&)> check = {};
  std::function<absl::StatusOr<std::unique_ptr<ClusterRestore>>(const RestoreOptions&, Progress&)>
      begin = {};
};

enum class FollowState : uint8_t {
  kCopying,
  kBehind,
  kCaughtUp,
  kDisconnected,
  kFinishing,  // The user has asked for the end.
};

// How far the target is behind the source.
struct Lag {
  uint64_t bytes = 0;  // Counts the commands that it lacks.
  double seconds = 0;
};

struct FollowOptions {
  Source source = {};
  // `directory` is the target, or the staging directory of a cluster.
  Options database = {};
  std::optional<ClusterTarget> cluster = {};
  bool follows = false;
  bool scans = false;  // Uses SCAN and DUMP without trying PSYNC. Excludes `follows`.
  bool skips_unsupported = false;
  bool starts_over = false;   // Ignores what an earlier run has copied.
  bool finishes_now = false;  // Completes what an earlier run has copied, without the source.
  size_t spool_piece_bytes = 4 << 20;
  uint64_t seed = 0;  // Must differ between runs.

  // Gets each change of the state, and the lag several times a second if it is known.
  std::function<void(FollowState, const std::optional<Lag>&)> show = [](auto, const auto&) {};

  vfs::FileSystem& files;
  Clock& clock;
  Executor* executor = nullptr;  // Null starts two threads for each master, and one more.
};

struct FollowResult {
  uint64_t keys = 0;
  // The target equals the source at this replication offset. For a Redis Cluster it is a sum.
  uint64_t offset = 0;
  // The source got writes after the user had asked for the end. So it may have got more since.
  bool source_was_written = false;
  bool is_scanned = false;  // The copy is no snapshot, and `offset` means nothing.
};

// Lets other tasks run, or else sleeps briefly.
inline void Pause(const FollowOptions& options) {
  if (!options.executor->HelpOnce()) options.clock.SleepFor(absl::Milliseconds(5));
}

}  // namespace nokv::backup
