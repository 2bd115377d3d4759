#include "raftstore/store/requests/readers.h"

#include "percolator/mvcc/version_walk.h"
#include "raftstore/store/requests/plain_reads.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::store {
namespace {

constexpr int kLoopKeysMax = 16;  // Commands with more keys always run on a reader thread.
constexpr size_t kBatchReadsMax = 32;
constexpr uint64_t kColdNanos = 1'000'000'000;

}  // namespace

Readers::Readers(const Dependencies& dependencies, const StoreOptions& options,
                 const Families& families, std::shared_ptr<Mailbox> mailbox, Callbacks callbacks)
    : executor_(dependencies.readers),
      workers_(dependencies.workers == nullptr ? dependencies.readers : dependencies.workers),
      db_(dependencies.db),
      clock_(dependencies.clock),
      disk_faults_(dependencies.readers == nullptr ? nullptr : dependencies.disk_faults),
      options_(options),
      families_(families),
      mailbox_(std::move(mailbox)),
      callbacks_(std::move(callbacks)),
      admission_(options.reads_max, options.read_bytes_max) {}

bool Readers::MustTake(const Command& command) const {
  if (executor_ == nullptr) return false;
  switch (command.request_case()) {
    case Command::kScan:
    case Command::kScanLocks:
    case Command::kInspectKey:
      return true;
    case Command::kBatchGet:
      return command.batch_get().keys_size() > kLoopKeysMax;
    case Command::kCheckReads:
      return command.check_reads().ranges_size() > 0 ||
             command.check_reads().keys_size() > kLoopKeysMax;
    default:
      return false;
  }
}

MemoryReads::Sources Readers::LoopSources(uint64_t now_nanos) const {
  if (executor_ == nullptr) return MemoryReads::Sources::kAll;
  return now_nanos < cold_until_nanos_.load(std::memory_order_relaxed)
             ? MemoryReads::Sources::kMemory
             : MemoryReads::Sources::kMemoryAndLog;
}

void Readers::NoteColdValue() {
  cold_until_nanos_.store(clock_.MonotonicNanos() + kColdNanos, std::memory_order_relaxed);
}

// Gets have priority over all other reads that wait for a thread. A read that is larger than
// `read_bytes_max` runs alone.
bool Readers::Submit(ReadJob& job) {
  const Command& command = job.pending->command;
  const uint64_t bytes = std::min(LikelyAnswerBytes(command, options_) + job.locks.size_bytes(),
                                  options_.read_bytes_max);
  if (!admission_.Enter(bytes)) return false;
  const Priority priority = command.has_get() ? Priority::kHigh : Priority::kLow;
  job.place = Ticket(admission_, bytes);
  executor_->Submit(priority,
                    [self = shared_from_this(), moved = std::make_shared<ReadJob>(std::move(job))] {
                      self->Run(*moved);
                    });
  return true;
}

bool Readers::IsForWorker(const Command& command) {
  return executor_ != nullptr && (command.has_get() || command.has_batch_get()) &&
         ++round_reads_ > options_.loop_reads_max;
}

void Readers::AddToBatch(ReadJob job) {
  batch_.reserve(kBatchReadsMax);
  batch_.push_back(std::move(job));
  if (batch_.size() == kBatchReadsMax) SubmitBatch();
}

void Readers::EndRound() {
  round_reads_ = 0;
  if (!batch_.empty()) SubmitBatch();
}

void Readers::SubmitBatch() {
  auto jobs = std::make_shared<std::vector<ReadJob>>(std::exchange(batch_, {}));
  workers_->Submit(Priority::kHigh,
                   [self = shared_from_this(), jobs = std::move(jobs)] { self->RunBatch(*jobs); });
}

void Readers::RunBatch(std::vector<ReadJob>& jobs) {
  const Watch watch(*this);
  const MemoryReads::Sources sources = LoopSources(clock_.MonotonicNanos());
  for (ReadJob& job : jobs) {
    if (Injected(Fault::kWorkerReadsLaterState)) job.state.reset();
    const MemoryReads memory(sources);
    ReadFindings findings;
    absl::StatusOr<CommandResult> answer = Read(job, findings);
    if (!answer.ok() && memory.has_missed()) {
      if (Submit(job)) continue;
      answer = Refuse(job.pending->command, ServerIsBusy("room for reads", options_.busy_wait));
    }
    Finish(job, std::move(answer), std::move(findings));
  }
}

void Readers::Run(ReadJob& job) {
  // If a get waits for the disk, the loop reads no values from the log for a second. Other reads
  // don't count: a scan may wait although the values of gets are in memory.
  std::optional<Watch> watch;
  if (job.pending->command.has_get()) watch.emplace(*this);
  ReadFindings findings;
  absl::StatusOr<CommandResult> answer = Read(job, findings);
  watch.reset();
  Finish(job, std::move(answer), std::move(findings));
}

absl::StatusOr<CommandResult> Readers::Read(const ReadJob& job, ReadFindings& findings) {
  const EngineSnapshot snapshot(db_, families_, job.locks, job.state.get(), &gaps_);
  return ServeJob(job, snapshot, options_, clock_, findings);
}

void Readers::Finish(ReadJob& job, absl::StatusOr<CommandResult> answer, ReadFindings findings) {
  job.state.reset();
  job.locks = LockIndex();
  job.empty = {};
  job.place = Ticket();
  records_read_.fetch_add(findings.records, std::memory_order_relaxed);
  // This comes before the answer, so that the client's next scan already benefits.
  if (!findings.empty.empty()) {
    const ScanOrigin origin{.region = job.region.id,
                            .version = job.region.epoch.version,
                            .term = job.term,
                            .begun = job.begun};
    mailbox_->Post([self = shared_from_this(), origin, found = std::move(findings.empty)] {
      self->callbacks_.on_empty(origin, found);
    });
  }
  const bool is_finished =
      answer.ok() ? LockIn(*answer) == nullptr : !absl::IsUnavailable(answer.status());
  if (is_finished) return job.pending->Answer(std::move(answer));
  mailbox_->Post([self = shared_from_this(), moved = std::make_shared<ReadJob>(std::move(job)),
                  answer = std::move(answer)] { self->callbacks_.on_unfinished(*moved, answer); });
}

// Reads the newest record of each key. This also loads the older records next to it. Locks need no
// prefetch, because they are recent and so still in memory.
void Readers::Prefetch(RegionId region, WriteId write, std::vector<std::string> keys) {
  executor_->Submit(Priority::kHigh, [self = shared_from_this(), region, write,
                                      keys = std::move(keys)] {
    const LockIndex no_locks;
    const EngineSnapshot snapshot(self->db_, self->families_, no_locks);
    for (const std::string& key : keys) {
      uint64_t records = 0;
      // The loop meets the same failure, and reports it.
      mvcc::VersionWalk(snapshot, key, records).Seek(mvcc::Timestamp::Max()).IgnoreError();
    }
    self->mailbox_->Post([self, region, write] { self->callbacks_.on_prefetched(region, write); });
  });
}

}  // namespace nokv::store
