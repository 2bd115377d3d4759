#include "engine/db/jobs/background_work.h"

#include "engine/base/fork.h"
#include "engine/base/wait.h"
#include "engine/lsm/small_files.h"

#include <utility>

namespace nokv {
namespace {

CollectionPace::Totals TotalsOf(const JobContext& context) {
  const Counters& counters = context.counters;
  return {.nanos = context.clock.MonotonicNanos(),
          .operations = counters.Sum(Counter::kWrites) + counters.Sum(Counter::kReads) +
                        counters.Sum(Counter::kIterators),
          .written_bytes = counters.Sum(Counter::kLogBytes),
          .collected_bytes = counters.Sum(Counter::kCollectedBytes)};
}

template <typename Job>
absl::Status RunToEnd(Job& job) {
  for (bool done = false; !done;) {
    ASSIGN_OR_RETURN(done, job.Step());
  }
  return absl::OkStatus();
}

absl::Status FlushWaitingSets(const JobContext& context) {
  while (context.state.unflushed_sets() > 0) {
    FlushTask flush(context);
    RETURN_IF_ERROR(flush.Begin());
    flush.Absorb();
    RETURN_IF_ERROR(RunToEnd(flush));
  }
  return absl::OkStatus();
}

bool HasManySmallSegments(const JobContext& context) {
  const uint64_t small_bytes = lsm::SmallSegmentBytes(context.options.segment_bytes_max);
  size_t small = 0;
  for (const std::shared_ptr<MemtableSet>& memtables : context.state.memtable_sets()) {
    for (const auto& segment : memtables->segments()) {
      if (segment->sealed() && segment->size_bytes() < small_bytes) ++small;
    }
  }
  return small >= lsm::kSmallFilesToMerge;
}

}  // namespace

void BackgroundWork::Submit(Priority priority, Step step) {
  ++steps_;
  executor_.Submit(priority, [this, step] { (this->*step)(); });
}

void BackgroundWork::FinishStep() {
  --steps_;
  changed_.SignalAll();
}

void BackgroundWork::ScheduleLocked() {
  if (absorbing_ == Absorbing::kWaits && compaction_ == nullptr) {
    absorbing_ = Absorbing::kRuns;
    Submit(Priority::kHigh, &BackgroundWork::StepFlush);
  }
  if (!has_started_ || is_closing_ || failures_.has_fatal()) return;
  if (context_.state.unflushed_sets() > 0 && flush_ == nullptr && !is_flush_blocked()) {
    flush_ = std::make_unique<FlushTask>(context_);
    Submit(Priority::kHigh, &BackgroundWork::StepFlush);
  }
  if (!context_.space.is_full() && context_.log.spares().Want()) {
    Submit(Priority::kHigh, &BackgroundWork::StepSpare);
  }
  if (pauses_ > 0 || repair_ != nullptr) return;
  const bool is_repair_due = repairs_.is_open() && context_.damage.needs_repair();
  const bool may_begin = (std::exchange(was_repair_last_, false) || !is_repair_due) &&
                         context_.options.background_work;
  const bool is_absorbing = absorbing_ != Absorbing::kNo;
  if (may_begin && !is_absorbing && compaction_ == nullptr && compactions_.is_open()) {
    compaction_ = std::make_unique<CompactionTask>(context_, &staging_, &sparse_files_);
    Submit(Priority::kLow, &BackgroundWork::StepCompaction);
  }
  if (may_begin && collection_ == nullptr && collections_.is_open()) {
    collection_ = std::make_unique<CollectionTask>(context_, collected_);
    Submit(Priority::kLow, &BackgroundWork::StepCollection);
  }
  if (is_repair_due && !is_absorbing && compaction_ == nullptr && collection_ == nullptr) {
    repairs_.answered = repairs_.made;
    was_repair_last_ = true;
    repair_ = std::make_unique<RepairTask>(context_, findings_, collected_);
    Submit(Priority::kLow, &BackgroundWork::StepRepair);
  }
}

absl::Status BackgroundWork::MergeSmallFiles(const std::function<absl::Status()>& rotate) {
  if (HasManySmallSegments(context_)) {
    RETURN_IF_ERROR(FlushWaitingSets(context_));  // Otherwise no new set may be allowed.
    RETURN_IF_ERROR(rotate());
    RETURN_IF_ERROR(FlushWaitingSets(context_));
  }
  while (true) {
    CompactionTask compaction(context_);
    ASSIGN_OR_RETURN(const bool has_begun, compaction.BeginWithSmallTables());
    if (!has_begun) break;
    RETURN_IF_ERROR(RunToEnd(compaction));
  }
  while (true) {
    CollectionTask collection(context_, collected_);
    collection.LimitToSmallFiles();
    RETURN_IF_ERROR(RunToEnd(collection));
    if (!collection.has_moved_values()) return absl::OkStatus();
  }
}

void BackgroundWork::Start() {
  MutexLock lock(mutex_);
  has_started_ = true;
  ScheduleLocked();
}

void BackgroundWork::Schedule(const Wanted& wanted) {
  MutexLock lock(mutex_);
  if (wanted.flush) is_flush_blocked_.store(false);
  if (wanted.compaction) ++compactions_.made;
  if (wanted.collection) ++collections_.made;
  if (wanted.repair) ++repairs_.made;
  if (wanted.points && !is_closing_ && !std::exchange(are_points_submitted_, true)) {
    Submit(Priority::kHigh, &BackgroundWork::StepPoints);
  }
  if (wanted.early_flush && !is_closing_ && !std::exchange(is_early_flush_submitted_, true)) {
    Submit(Priority::kHigh, &BackgroundWork::StepEarlyFlush);
  }
  ScheduleLocked();
}

void BackgroundWork::PurgeSoon() {
  MutexLock lock(mutex_);
  if (is_purge_submitted_ || is_closing_) return;
  is_purge_submitted_ = true;
  Submit(Priority::kLow, &BackgroundWork::StepPurge);
}

bool BackgroundWork::is_closing() const {
  MutexLock lock(mutex_);
  return is_closing_;
}

// --- Jobs on the caller's thread.

void BackgroundWork::Pause() {
  MutexLock lock(mutex_);
  ++pauses_;
  WaitUntil(executor_, mutex_, changed_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return compaction_ == nullptr && collection_ == nullptr && repair_ == nullptr &&
           absorbing_ == Absorbing::kNo;
  });
}

std::optional<lsm::MergeOutput> BackgroundWork::PauseNew() {
  MutexLock lock(mutex_);
  ++pauses_;
  WaitUntil(executor_, mutex_, changed_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return (compaction_ == nullptr || merge_.has_value()) && repair_ == nullptr &&
           absorbing_ == Absorbing::kNo;
  });
  return merge_;
}

void BackgroundWork::Resume() {
  {
    MutexLock lock(mutex_);
    --pauses_;
  }
  Schedule({.compaction = true, .collection = true});
}

absl::StatusOr<bool> BackgroundWork::CompactNow(uint16_t column_family, std::string_view start,
                                                std::string_view end) {
  staging_.End();  // Its files would take space besides the sorted values.
  CompactionTask compaction(context_);
  ASSIGN_OR_RETURN(const bool has_begun, compaction.BeginInRange(column_family, start, end));
  if (has_begun) RETURN_IF_ERROR(RunToEnd(compaction));
  return has_begun;
}

absl::StatusOr<bool> BackgroundWork::CollectNow(double dead_ratio_min) {
  CollectionTask collection(context_, collected_, dead_ratio_min);
  RETURN_IF_ERROR(RunToEnd(collection));
  return collection.has_moved_values();
}

// --- Waiting.

void BackgroundWork::WaitUntilIdle() {
  MutexLock lock(mutex_);
  ScheduleLocked();
  ++idle_waiters_;
  WaitUntil(executor_, mutex_, changed_,
            [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return steps_ == 0; });
  --idle_waiters_;
}

void BackgroundWork::Close() {
  MutexLock lock(mutex_);
  is_closing_ = true;
  WaitUntil(executor_, mutex_, changed_,
            [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return steps_ == 0; });
}

// --- Steps.

template <typename Job>
void BackgroundWork::Continue(std::unique_ptr<Job>& job, const absl::StatusOr<bool>& done,
                              Priority priority, Step step) {
  if (done.ok() && !*done) {
    Submit(priority, step);
  } else {
    job.reset();
    ScheduleLocked();
  }
  FinishStep();
}

bool BackgroundWork::BeginAbsorbing() {
  MutexLock lock(mutex_);
  if (pauses_ > 0 || repair_ != nullptr) return false;
  flush_->Absorb();
  absorbing_ = Absorbing::kWaits;
  ScheduleLocked();
  FinishStep();
  return true;
}

void BackgroundWork::StepFlush() {
  absl::Status begun;
  if (!flush_->has_begun()) {
    begun = flush_->Begin();
    if (begun.ok() && flush_->WantsToAbsorb() && BeginAbsorbing()) return;
  }
  const absl::StatusOr<bool> done = begun.ok() ? flush_->Step() : begun;
  if (!done.ok()) {
    {
      // Set this before NoteJobFailure(). When a full disk has space again, the retry clears it.
      MutexLock lock(mutex_);
      is_flush_blocked_.store(true);
    }
    context_.host.NoteJobFailure(done.status());
  }
  MutexLock lock(mutex_);
  if (done.value_or(true)) absorbing_ = Absorbing::kNo;
  Continue(flush_, done, Priority::kHigh, &BackgroundWork::StepFlush);
}

absl::StatusOr<bool> BackgroundWork::RunCompaction() {
  if (!compaction_->has_begun()) {
    if (is_closing()) return absl::CancelledError("closing");
    ASSIGN_OR_RETURN(const bool has_begun, compaction_->Begin());
    if (!has_begun) return true;
  }
  return compaction_->Step();
}

void BackgroundWork::StepCompaction() {
  uint64_t made = 0;
  {
    MutexLock lock(mutex_);
    made = compactions_.made;
  }
  const absl::StatusOr<bool> done = RunCompaction();
  if (!done.ok()) {
    staging_.End();
    context_.host.NoteJobFailure(done.status());
  }
  MutexLock lock(mutex_);
  merge_.reset();
  if (done.ok() && !*done) merge_ = compaction_->output();
  sorting_pace_.NoteStep(done.ok() && !*done && compaction_->is_sorting());
  // After staging or counting, the request stays open: the compaction is still to be done.
  if (!done.ok() || !compaction_->is_preparing()) compactions_.Answer(made, done);
  Continue(compaction_, done, Priority::kLow, &BackgroundWork::StepCompaction);
}

void BackgroundWork::StepCollection() {
  uint64_t made = 0;
  {
    MutexLock lock(mutex_);
    made = collections_.made;
  }
  const uint64_t begin_nanos = context_.clock.MonotonicNanos();
  const absl::StatusOr<bool> done = collection_->Step();
  if (!done.ok()) context_.host.NoteJobFailure(done.status());
  const absl::Duration rest = collection_pace_.RestAfter(begin_nanos, TotalsOf(context_));
  if (done.ok() && !*done && rest > absl::ZeroDuration()) Rest(rest);
  MutexLock lock(mutex_);
  collections_.Answer(made, done);
  Continue(collection_, done, Priority::kLow, &BackgroundWork::StepCollection);
}

void BackgroundWork::StepRepair() {
  const absl::StatusOr<bool> done = repair_->Step();
  if (!done.ok()) context_.host.NoteJobFailure(done.status());
  MutexLock lock(mutex_);
  Continue(repair_, done, Priority::kLow, &BackgroundWork::StepRepair);
}

void BackgroundWork::Rest(absl::Duration duration) {
  // The program's own executor may have no thread to spare.
  if (context_.options.environment.executor != nullptr || context_.host.IsUrgent()) return;
  {
    MutexLock lock(mutex_);
    if (is_closing_ || pauses_ > 0 || idle_waiters_ > 0) return;
    if (repairs_.is_open() && context_.damage.needs_repair()) return;
  }
  // All databases share the threads of the default executor, so only one thread may sleep. The mark
  // names the process, because a forked child has none of its parent's threads.
  static constinit std::atomic<uint32_t> resting{0};
  const uint32_t mark = ForkCount() + 1;
  if (resting.exchange(mark) == mark) return;
  context_.clock.SleepFor(duration);
  resting.store(0);
}

void BackgroundWork::StepSpare() {
  context_.log.spares().Prepare(context_.space.NextSegmentBytes());
  // If the disk has filled up since this step was queued, free the space of the spare segment.
  if (context_.space.is_full()) context_.log.spares().Drop();
  MutexLock lock(mutex_);
  FinishStep();
}

void BackgroundWork::StepPoints() {
  context_.host.MakeRoomForPoints();
  MutexLock lock(mutex_);
  are_points_submitted_ = false;
  FinishStep();
}

void BackgroundWork::StepEarlyFlush() {
  context_.host.FlushIfUseful();
  MutexLock lock(mutex_);
  is_early_flush_submitted_ = false;
  FinishStep();
}

void BackgroundWork::StepPurge() {
  {
    MutexLock lock(mutex_);
    is_purge_submitted_ = false;
  }
  context_.live_files.Purge(&context_.log, context_.space.SpareBytes());
  // Without periodic calls of FlushIfQuiet(), nothing would remove waiting files later.
  const Options& options = context_.options;
  const bool may_wait = options.background_work && !context_.space.is_full() &&
                        (context_.has_groups || options.environment.executor == nullptr);
  log::Spares& spares = context_.log.spares();
  if (!may_wait || spares.has_stale_files()) spares.RemoveDeadFiles();
  MutexLock lock(mutex_);
  FinishStep();
}

}  // namespace nokv
