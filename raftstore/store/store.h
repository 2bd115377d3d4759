// One store: the peers of many regions, served by one event loop.
//
// All inputs (commands, Raft messages, timestamps, completed syncs, ticks) go into a bounded
// mailbox. The loop takes all of them at once, steps the affected regions, writes their log entries
// as one batch, and continues without waiting for the disk. README.md describes a round and the
// rules of evaluation.
//
// An answer is one of:
//   a response           The outcome, as in kv.proto. A region error or a key error promises that
//                        the command changed nothing and never will. A region error without a
//                        reason says that no store will serve the command as it is: it is
//                        malformed, or not supported yet.
//   a status (never OK)  The outcome is unknown. Retry with the same start_ts to learn it.
//
// Lifecycle: Open(), Bootstrap() for the regions of a topology, Start(), then everything else. A
// new store takes part in Raft after PD has admitted it. The owner of the executor runs the loop.
// Tick() must be called every 10 ms or so.
//
// Thread-safety: call Open(), Bootstrap() and Start() on one thread. After that, all functions are
// safe. The destructor may run on any thread, but not within a callback of the store. It waits for
// the running round, and drops unanswered commands, except those that reader threads have.
#pragma once

#include "engine/base/status.h"
#include "proto/kv.pb.h"
#include "raftstore/store/peer/report.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/ident.h"
#include "raftstore/store/storage/region_meta.h"
#include "raftstore/transport/dependencies.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace nokv::store {

class Loop;
class Mailbox;

class Store final : public transport::Inbox {
 public:
  // Opens the store of a database, or creates it. FailedPrecondition in the cases of CheckOwner()
  // (ident.h), and for a new store if an ID is missing in the options. InvalidArgument for bad
  // options. DataLoss for a state that no crash can leave. Waits for one sync, so that no two runs
  // share an incarnation.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const StoreOptions& options,
                                                     const Dependencies& dependencies);

  ~Store() override;

  // Creates this store's peer of a new region. OK without a change if the same region exists,
  // perhaps in a newer state, if a newer region has some of its keys, if it is being copied to this
  // store, or if this peer has already left the store. AlreadyExists if another region has its ID
  // or some of its keys. InvalidArgument for an invalid region, or one without a peer here. After a
  // crash the region exists completely or not at all. If it doesn't exist, the caller repeats the
  // call.
  absl::Status Bootstrap(const Region& region);

  // Starts the loop.
  void Start();

  // Runs a command and calls `done` once: on the loop, on a reader thread, or within this call if
  // there is no room (ServerIsBusy). The result has the command's ID. `done` must not block.
  void Submit(kv::v1::Command command, Done done);

  // Answers another store that copies a region from here. Calls `done` once, on any thread.
  void Copy(raft::v1::CopyRequest request, CopyReply done);

  void OnMessages(StoreId from, std::vector<transport::Envelope> messages) override;
  void OnUndelivered(StoreId to, std::vector<transport::Undelivered> undelivered) override;
  void OnDisconnected(StoreId from) override;

  // Schedules a round, which reads the clock. Cheap while nothing is due.
  void Tick();

  // Prepares the end of the store: starts to transfer leadership of all regions that it leads, each
  // once, and reports to PD that it leaves. `done` is called on the loop with the number of
  // transfers, commands and reports that are not done yet. Repeat the call until that is 0. Regions
  // that no other store can take stay here.
  void HandOver(std::function<void(size_t left)> done);

  // Calls `done` on the loop, with the current report. It lists all peers that are awake, and the
  // first `asleep_max` of the others. A caller that asks regularly should set this limit.
  void Inspect(std::function<void(const Report&)> done, size_t asleep_max = SIZE_MAX);

  // Identity of this run, for the transport's handshake. Each Open() has a new `incarnation`.
  const Ident& ident() const;

 private:
  Store(const StoreOptions& options, std::shared_ptr<Mailbox> mailbox, std::unique_ptr<Loop> loop);

  const StoreOptions options_;
  const std::shared_ptr<Mailbox> mailbox_;
  const std::unique_ptr<Loop> loop_;
};

}  // namespace nokv::store
