// Dependencies of a store: its database, executors, clock, PD and callbacks.
//
// All of them must outlive the store. `loop` must run one task at a time, but may run tasks in any
// order. PD and the database may call callbacks on any thread.
//
// Thread-safety: a value. For each dependency see its own class.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/health.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "proto/meta.pb.h"
#include "proto/raft.pb.h"
#include "raftstore/transport/envelope.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nokv {
class DB;
}

namespace nokv::kv::v1 {
class Command;
class CommandResult;
}  // namespace nokv::kv::v1

namespace nokv::vfs {
class FileSystem;
}

namespace nokv::pd {
class PdClient;
}

namespace nokv::pd::v1 {
class ProbeReport;
class StoreTraffic;
class WatchReport;
}  // namespace nokv::pd::v1

namespace nokv::store {

class FailureReporter;

struct DiskSpace {
  uint64_t capacity_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t disk_bytes = 0;  // See StoreStats in proto/pd.proto.
};

using CopyReply = std::function<void(absl::StatusOr<raft::v1::CopyResponse>)>;

struct Dependencies {
  // Used only by this store, and opened with Options::groups. Durability::kProcess is enough,
  // because the store syncs the log.
  DB& db;
  Executor& loop;  // A pool with one thread. In simulations, the executor of the host.
  Clock& clock;
  Random& random;  // Used in Store::Open() and Bootstrap(), and on the loop for new peers.
  pd::PdClient& pd;

  // Runs searches for old versions, copies of regions, comparisons of replicas, and measurements of
  // region sizes. These tasks may wait for the disk. If null, `loop` runs them. They use the
  // database, so they must end before it is closed.
  Executor* background = nullptr;

  // Runs reads that may wait for the disk, on several threads. If null, `loop` runs them. These
  // tasks read the database and answer commands, even after the store was destroyed. So they must
  // end or be dropped before the database is closed.
  Executor* readers = nullptr;

  // Runs batches of gets, which read only from memory. If null, `readers` runs them. These tasks
  // must end before `readers` does.
  Executor* workers = nullptr;

  // Sends the requests for timestamps. If null, `loop` does. These tasks must end before `pd` does.
  Executor* sender = nullptr;

  // For the files of watchers that catch up. The store creates the directory when it needs it, and
  // empties it when it opens. If `files` is null, catching up takes more scans.
  vfs::FileSystem* files = nullptr;
  std::string temporary_directory = {};

  // Returns how many page faults of the calling thread had to wait for the disk. If empty, the loop
  // assumes that all values in the log are in memory.
  std::function<uint64_t()> disk_faults = {};

  // Sends Raft messages, like Transport::Send(). Called on the loop, so it must not block.
  std::function<void(StoreId to, std::vector<transport::Envelope> envelopes)> send;

  // Sends another store a request for a part of a region's copy, or for a comparison of replicas
  // (RegionCopies in proto/raft.proto). Must not block. Must call `done` once within a minute, on
  // any thread. If empty, a replica that can't catch up from the log stays behind, and replicas are
  // not compared.
  std::function<void(StoreId to, raft::v1::CopyRequest request, CopyReply done)> ask_for_copy = {};

  // Serves a KvSettleLock for this store, which needs a client. Must not block. Must call `done`
  // once, on any thread. If empty, a watch waits for each lock until somebody else removes it.
  std::function<void(kv::v1::Command command,
                     std::function<void(absl::StatusOr<kv::v1::CommandResult>)> done)>
      settle_lock = {};

  // Returns the free disk space. Called about once a second, on the loop. If empty, the disk counts
  // as never full.
  std::function<DiskSpace()> disk = {};

  // Returns the faults that any process can have, such as a lack of descriptors. Called on the
  // loop.
  std::function<HealthFaults()> process_faults = {};

  FailureReporter* failure_reporter = nullptr;  // See health/failure_reporter.h. May be null.

  // Tells how the process protects its ports, for PD. Called on the loop for each heartbeat.
  std::function<meta::v1::ProcessSecurity()> security = {};

  // Tells what the scrub has found, for PD. Called on the loop for each heartbeat.
  std::function<meta::v1::ScrubStatus()> scrub = {};

  // Fills in the counts of the clients' commands, for PD. Called on the loop for each heartbeat.
  std::function<void(pd::v1::StoreTraffic& traffic)> traffic = {};

  // The same for Prober::Fill().
  std::function<void(pd::v1::ProbeReport& report)> probe = {};

  // The same for the calls of Watch that the process serves.
  std::function<void(pd::v1::WatchReport& report)> watches = {};

  // Called on the loop before the directory records a new home (storage/home.h). Must durably
  // replace the addresses that were saved at the old one.
  std::function<absl::Status()> on_new_home = {};

  // Called on the loop when PD has accepted a heartbeat. See Transport::ForgetEndedRivals().
  std::function<void()> on_accepted = {};

  // Called on the loop with each problem that an operator must solve, and again once a minute while
  // the problem lasts.
  std::function<void(const std::string& text)> on_alarm = {};

  // Called once, on the loop, when the store can't continue: its disk has failed, its data is
  // damaged, PD refuses it permanently, or this program is too old for the cluster. The store
  // serves nothing afterwards, and the process should end.
  std::function<void(const absl::Status& why)> on_failure = {};
};

}  // namespace nokv::store
