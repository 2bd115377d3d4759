// Runs reads that may wait for the disk on reader threads, outside the store's loop.
//
//   loop ── command and pinned state ──► reader thread ── answer ──► client
//     ▲                                        │
//     └── the key is locked, or it's too late ─┘
//
// Scans, reads of many keys, and InspectKey always run here. Other reads first run on the loop,
// which reads only from memory (engine/base/memory_reads.h). If that fails, they run here. For
// values in the log, there is no cheap way to find out whether they are in memory. So the loop
// reads them until one of these reads waits for the disk. After that, they are read here, until
// none has waited for a second.
//
// The gets of a round beyond `loop_reads_max` go to workers in batches. Workers read only from
// memory too, so these gets never queue behind reads that wait for the disk.
//
// Without an executor for readers, all reads run on the loop.
//
// Thread-safety: used only by the loop. Tasks on reader threads use no other state of the store,
// and may end after the store is destroyed.
#pragma once

#include "engine/base/memory_reads.h"
#include "engine/db.h"
#include "raftstore/store/requests/latches.h"
#include "raftstore/store/requests/read_job.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/version_gap_cache.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace nokv::store {

// Where and when a scan began.
struct ScanOrigin {
  RegionId region = 0;
  uint64_t version = 0;  // Of the region.
  raft::Term term = 0;
  EmptyRanges::Moment begun = 0;
};

class Readers : public std::enable_shared_from_this<Readers> {
 public:
  // Called on the loop.
  struct Callbacks {
    // A reader thread could not finish the read. `answer` is Unavailable or contains a lock.
    std::function<void(ReadJob& job, absl::StatusOr<CommandResult> answer)> on_unfinished;
    std::function<void(RegionId region, WriteId write)> on_prefetched;
    // A scan has passed empty ranges.
    std::function<void(const ScanOrigin& scan, std::span<const mvcc::EmptyRange> found)> on_empty;
  };

  Readers(const Dependencies& dependencies, const StoreOptions& options, const Families& families,
          std::shared_ptr<Mailbox> mailbox, Callbacks callbacks);

  // True if the read must not run on the loop.
  bool MustTake(const Command& command) const;

  // Where the loop may read from now.
  MemoryReads::Sources LoopSources(uint64_t now_nanos) const;

  // Serves the read on a reader thread. If too many reads are in progress, returns false and
  // doesn't change the job.
  bool Submit(ReadJob& job);

  // Counts a read that the loop could serve. True if a worker should serve it instead.
  bool IsForWorker(const Command& command);

  // Adds the read to a worker's batch. The store's limit for commands bounds these reads.
  void AddToBatch(ReadJob job);

  // Call after the reads of each round.
  void EndRound();

  // Loads into memory the records that are needed to evaluate a write. Then calls on_prefetched.
  void Prefetch(RegionId region, WriteId write, std::vector<std::string> keys);

  // For all reads of the store, also those on the loop.
  VersionGapCache& gaps() { return gaps_; }

  // The records that reads on reader threads have visited.
  uint64_t records_read() const { return records_read_.load(std::memory_order_relaxed); }

  // Detects whether its thread waits for the disk while this object exists.
  class Watch {
   public:
    explicit Watch(Readers& readers) : readers_(readers), faults_(readers.DiskFaults()) {}

    ~Watch() {
      if (readers_.DiskFaults() != faults_) readers_.NoteColdValue();
    }

    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

   private:
    Readers& readers_;
    const uint64_t faults_;
  };

 private:
  void SubmitBatch();
  void RunBatch(std::vector<ReadJob>& jobs);
  void Run(ReadJob& job);
  absl::StatusOr<CommandResult> Read(const ReadJob& job, ReadFindings& findings);
  void Finish(ReadJob& job, absl::StatusOr<CommandResult> answer, ReadFindings findings);

  uint64_t DiskFaults() const { return disk_faults_ == nullptr ? 0 : disk_faults_(); }

  void NoteColdValue();

  Executor* const executor_;
  Executor* const workers_;
  DB& db_;
  Clock& clock_;
  const std::function<uint64_t()> disk_faults_;
  const StoreOptions options_;
  const Families families_;
  const std::shared_ptr<Mailbox> mailbox_;
  const Callbacks callbacks_;
  Admission admission_;
  std::atomic<uint64_t> cold_until_nanos_ = 0;
  std::atomic<uint64_t> records_read_ = 0;
  VersionGapCache gaps_;
  size_t round_reads_ = 0;
  std::vector<ReadJob> batch_;
};

}  // namespace nokv::store
