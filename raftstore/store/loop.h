// The event loop of a store: what one round does.
//
//   1. Run tasks: completed syncs, timestamps, and replies of PD. Then wake regions that are due.
//   2. Pass messages and commands to their peers.
//   3. Every peer with new inputs evaluates and proposes writes, and asks for a read index. One
//      call to PD gets the timestamps for all peers, and one question to a store confirms their
//      reads.
//   4. Handle the Readies of Raft: send messages that need no sync, write to the log, and start a
//      sync.
//   5. Apply committed entries, and answer the commands that waited for them.
//   6. Let idle regions fall asleep.
//
// Invariant: rounds are completed in the order in which they were written. The votes and
// acknowledgements of a round are sent only after this round and all earlier ones are durable.
//
// Thread-safety: call Open() and Bootstrap() on one thread, before the first round. After that the
// mailbox runs one round at a time.
#pragma once

#include "engine/db.h"
#include "pd/client/pd_client.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/changes/change_server.h"
#include "raftstore/store/changes/index_bounds.h"
#include "raftstore/store/compare/comparisons.h"
#include "raftstore/store/compare/region_hashes.h"
#include "raftstore/store/copy/copy_server.h"
#include "raftstore/store/garbage_collector.h"
#include "raftstore/store/health/health_watch.h"
#include "raftstore/store/heartbeats.h"
#include "raftstore/store/lost_stores.h"
#include "raftstore/store/merge/merger.h"
#include "raftstore/store/merge/seals.h"
#include "raftstore/store/peer/applier.h"
#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/peer/report.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/periodic_tasks.h"
#include "raftstore/store/probe/probe_server.h"
#include "raftstore/store/repair/damage_repair.h"
#include "raftstore/store/replicas/catch_up_watch.h"
#include "raftstore/store/replicas/incoming_copies.h"
#include "raftstore/store/replicas/redundancy_wait.h"
#include "raftstore/store/replicas/replicas.h"
#include "raftstore/store/replicas/stale_replicas.h"
#include "raftstore/store/resolve/resolver.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/sleep/hibernation.h"
#include "raftstore/store/split/size_watch.h"
#include "raftstore/store/split/splitter.h"
#include "raftstore/store/storage/home.h"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace nokv::store {

class Loop {
 public:
  // See Store::Open().
  static absl::StatusOr<std::unique_ptr<Loop>> Open(const StoreOptions& options,
                                                    const Dependencies& dependencies,
                                                    std::shared_ptr<Mailbox> mailbox);

  // See Store::Bootstrap().
  absl::Status Bootstrap(const Region& region) { return replicas_.Bootstrap(region); }

  // Handles `inputs` and everything that is due. Returns true if another round should follow at
  // once.
  bool Round(Inputs inputs);

  // See Store::HandOver().
  size_t HandOver();

  // See Store::Copy().
  void ServeCopy(const raft::v1::CopyRequest& request, CopyReply done);

  // See Store::Inspect().
  Report MakeReport(size_t asleep_max);

  const Ident& ident() const { return shared_.ident; }

 private:
  // A Ready that was taken from a peer and is not completed yet.
  struct Taken {
    Peer* peer = nullptr;
    raft::Ready ready;
  };

  // The last transfer of a region's leadership that PD has ordered and this store has started.
  struct TriedOrder {
    uint64_t id = 0;
    uint64_t nanos = 0;
  };

  // A replica that differs from the others, or is damaged.
  struct InQuarantine {
    uint64_t reported_nanos = 0;  // Time of the last report to the leader.
    bool is_reporting = false;
    int waits = 0;  // Intervals between reports until it gives up a leadership.
  };

  // A request for timestamps.
  struct Asked {
    size_t count = 0;
    uint64_t nanos = 0;
    // The highest timestamp known when the request was sent. The new ones must be higher.
    uint64_t above = 0;
  };

  // A round that was written to the log. It is completed when it and all earlier rounds are
  // durable.
  struct Written {
    uint64_t number = 0;
    bool is_durable = false;
    uint64_t begun_nanos = 0;
    uint64_t bytes = 0;
    std::vector<Taken> readies;  // Only the parts that are needed after the sync.
  };

  Loop(const StoreOptions& options, const Dependencies& dependencies,
       std::shared_ptr<Mailbox> mailbox, const Ident& ident, const Families& families,
       std::unique_ptr<log_store::LogStore> logs);

  // recovery.cc
  absl::Status Recover();

  // loop.cc
  void ReadClock();
  void StepAll(std::vector<Received> received);
  void TakeSignal(StoreId from, const transport::Envelope& signal);
  void SubmitAll(std::vector<std::unique_ptr<Pending>> commands);
  void RequestTimestamps();
  void LearnTime();
  void AskForTimestamps(size_t count, std::function<void(std::optional<uint64_t>)> take);
  std::optional<uint64_t> LearnFrom(const absl::StatusOr<pd::v1::TsoResponse>& reply,
                                    const Asked& asked);
  void Stamp(const std::vector<TimestampRequest>& timestamp_requests, std::optional<uint64_t> first,
             uint64_t count);
  void RunEvery100Ms();
  void RunEverySecond();
  void AddStats(pd::v1::StoreStats& stats) const;
  void CarryOut(const pd::v1::Order& order);
  void TakeSplit(Peer& parent, const RegionMeta& child);
  void TakeAbsorption();
  void TakeNewerRegion(const Region& known);
  void Forget(Peer& peer);
  bool EndRound();
  void Fail(const absl::Status& why);
  uint64_t MillisSince(uint64_t nanos) const;

  // loop_admission.cc
  void AwaitPd();
  void Admit(uint32_t cluster_version);
  absl::Status RecordHome();
  absl::Status WriteIdent(const Ident& ident, const WriteOptions& options);
  void AfterSync(std::function<void()> then);
  void RaiseClusterVersion(uint32_t version);
  void TakeRestore(const RestoreStage& stage, uint64_t asked_nanos);
  void SetRestore(const RestoreStage& named, uint64_t asked_nanos);
  void RaiseLineage();
  void OutrankCopy(uint64_t known_lineage);
  bool WriteLineage(uint64_t lineage);
  void CheckRollback();
  void GiveUpDirectory(const std::string& why);

  // loop_disk.cc
  std::optional<uint64_t> DiskWaitMs() const;  // The age of the oldest sync that has not ended.
  void WatchDiskPace();
  void TestDisk();

  // loop_reads.cc
  std::shared_ptr<Readers> NewReaders(const StoreOptions& options);
  void TakeBack(ReadJob& job, absl::StatusOr<CommandResult> answer);
  void Resume(RegionId region, WriteId write);
  void TouchConfirmed();
  void SendQuestions();

  // loop_write.cc
  void TakeReadies();
  void WriteRound();
  size_t CountForOneWrite() const;
  void HoldBack();
  void FinishWrite(const log_store::WrittenRound& written, std::vector<Taken> readies);
  void TakeSynced(uint64_t number, const absl::Status& status);
  void CompleteRounds();
  void Apply();
  void CompactLogs();
  void CollectGarbage();

  // loop_comparisons.cc
  void RunComparisons();
  void KeepRowsToCompare();
  void Quarantine(Peer& peer);
  void Isolate(Peer& peer);
  void GiveUpLeadership(Peer& peer);
  void RaiseQuarantine(RegionId region);
  void ReportQuarantine(const Peer& peer, InQuarantine& quarantine);
  raft::v1::CopyResponse ServeComparison(Peer* peer, const raft::v1::CopyRequest& request);
  raft::v1::CopyResponse ServeHash(const Peer& peer, raft::Index index);

  void Post(const Peer& peer, std::vector<raft::Message> messages);
  void SendAll();

  const Dependencies dependencies_;
  const std::shared_ptr<Mailbox> mailbox_;
  const Families families_;
  LockIndex locks_;
  Shared shared_;
  const std::unique_ptr<log_store::LogStore> logs_;
  PeerTable peers_;
  const StoreParts parts_;
  Replicas replicas_;
  IncomingCopies incoming_;
  StaleReplicas stale_;
  CatchUpWatch catch_up_{parts_, replicas_};
  RedundancyWait redundancy_{parts_};
  ProbeServer probes_{parts_};
  PeriodicTasks periodic_;
  Hibernation hibernation_;
  Resolver resolver_{parts_, hibernation_, [this](const std::function<void()>& done) {
                       AskForTimestamps(1, [done](std::optional<uint64_t>) { done(); });
                     }};
  LostStores lost_stores_{shared_, peers_, hibernation_};
  HealthWatch health_{parts_, [this](StoreId to, transport::Envelope signal) {
                        outbox_[to].push_back(std::move(signal));
                      }};
  IndexBounds index_bounds_{parts_};
  ChangeServer changes_{parts_, resolver_};
  Applier applier_;
  Heartbeats heartbeats_;
  GarbageCollector garbage_;
  SizeWatch sizes_;
  Splitter splitter_;
  Seals seals_;
  Merger merger_;
  CopyServer copy_server_;
  RegionHashes hashes_;
  Comparisons comparisons_;
  DamageRepair repair_;
  absl::Status failure_;

  uint64_t ticked_nanos_ = 0;                // Clock time up to which ticks were counted.
  std::optional<uint64_t> disk_test_nanos_;  // When the running TestDisk() began.
  bool is_asking_time_ = false;
  Ident written_ident_;       // The ident on disk. `shared_` gets its values when they are durable.
  std::optional<Home> home_;  // As on disk.
  uint64_t lineage_due_nanos_ = 0;
  uint64_t writes_at_raise_ = 0;  // Number of writes when the store last raised its lineage.
  uint64_t written_lineage_ = 0;  // The lineage on disk, which may not be durable yet.
  uint64_t end_lineage_ = 0;      // The last lineage before the store ends. 0 until then.
  std::map<RegionId, TriedOrder> tried_orders_;
  std::set<RegionId> handed_over_;  // HandOver() has started to transfer their leadership.

  std::map<RegionId, InQuarantine> quarantined_;

  std::vector<Taken> taken_;     // Readies to write, also those for which the log had no room.
  std::deque<Written> written_;  // Oldest first.
  uint64_t rounds_written_ = 0;
  std::map<StoreId, std::vector<transport::Envelope>> outbox_;
};

}  // namespace nokv::store
