// Runs flushes, compactions, garbage collection of values and small maintenance steps on the
// executor.
//
// Each job is a chain of short steps. At most one flush, one compaction and one collection run at a
// time. A flush begins when a memtable set waits for it, unless the last flush failed. Compactions
// and collections begin when Schedule() requests them, and continue until nothing is left to do.
// While files are damaged, repairs take turns with these two. A flush that absorbs tables takes
// turns with compactions and repairs.
//
// Thread-safety: safe. Its lock is taken after all locks of DBImpl, and is not held while jobs or
// their host are called.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/db/jobs/background_job.h"
#include "engine/db/jobs/collection_pace.h"
#include "engine/db/jobs/collection_task.h"
#include "engine/db/jobs/compaction_task.h"
#include "engine/db/jobs/flush_task.h"
#include "engine/db/jobs/repair_task.h"
#include "engine/db/jobs/sorting_pace.h"
#include "engine/db/jobs/sparse_files.h"
#include "engine/db/state/failures.h"
#include "engine/lsm/placement.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

namespace nokv {

class BackgroundWork {
 public:
  // The kinds of jobs to start now, because they may find work or no longer fail.
  struct Wanted {
    bool flush = false;  // Needed only to retry after a failure.
    bool compaction = false;
    bool collection = false;
    bool points = false;       // The point table needs more room.
    bool early_flush = false;  // See JobHost::FlushIfUseful().
    bool repair = false;
  };

  // The arguments must outlive the object. No job begins before Start().
  BackgroundWork(const JobContext& context, const Failures& failures, Executor& executor)
      : context_(context), failures_(failures), executor_(executor) {}

  // Merges small files on the caller's thread, if there are many. Call it before Start(). `rotate`
  // makes the active memtables wait for a flush.
  absl::Status MergeSmallFiles(const std::function<absl::Status()>& rotate);

  void Start();

  // Begins the jobs that are due. Call it after each change that can make a job necessary.
  void Schedule(const Wanted& wanted);

  void Schedule() { Schedule(Wanted()); }

  // Queues a step that removes obsolete files.
  void PurgeSoon();

  // True after a flush has failed, until Schedule() requests a retry.
  bool is_flush_blocked() const { return is_flush_blocked_.load(); }

  SortingPace& sorting_pace() { return sorting_pace_; }

  // --- Jobs on the caller's thread. Between Pause() and Resume(), no compactions or collections
  // run in the background. The caller may run them with the functions below, one at a time.

  void Pause();
  void Resume();

  // Like Pause(), but doesn't wait for the running compaction. Returns the level and key range in
  // which that compaction may still create tables.
  std::optional<lsm::MergeOutput> PauseNew();

  // Runs one compaction of the range [start, end). False if nothing is left to do.
  absl::StatusOr<bool> CompactNow(uint16_t column_family, std::string_view start,
                                  std::string_view end);

  // Runs one collection. True if it has moved values out of a file in which more than
  // `dead_ratio_min` of the bytes were dead.
  absl::StatusOr<bool> CollectNow(double dead_ratio_min);

  // --- Waiting.

  void WaitUntilIdle();

  // Cancels running jobs, begins no new ones, and waits until nothing runs.
  void Close();

  bool is_closing() const;

 private:
  using Step = void (BackgroundWork::*)();

  // The state of a flush that absorbs tables. It waits for the end of the running compaction.
  enum class Absorbing { kNo, kWaits, kRuns };

  // Counts the requests for one kind of job. When a step ends a job, it answers the requests made
  // before the step began.
  struct Requests {
    uint64_t made = 1;
    uint64_t answered = 0;

    bool is_open() const { return made != answered; }

    // Call after each step. `made_before` is the value of `made` before the step. After a failure
    // all requests count as answered, even newer ones, so the job begins again only after the next
    // request.
    void Answer(uint64_t made_before, const absl::StatusOr<bool>& done) {
      if (!done.ok()) {
        answered = made;
      } else if (*done) {
        answered = made_before;
      }
    }
  };

  void ScheduleLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Submit(Priority priority, Step step) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FinishStep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Submits the next step of `job`, or ends the job if it is done or has failed.
  template <typename Job>
  void Continue(std::unique_ptr<Job>& job, const absl::StatusOr<bool>& done, Priority priority,
                Step step) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Ends the step of the flush, which goes on when it has the tables for itself. Does nothing and
  // returns false if a caller or a repair has them.
  bool BeginAbsorbing();
  absl::StatusOr<bool> RunCompaction();
  void StepFlush();
  void StepCompaction();
  void StepCollection();
  void StepRepair();
  // Sleeps between two steps, unless there is a hurry.
  void Rest(absl::Duration duration);
  void StepSpare();
  void StepPurge();
  void StepPoints();
  void StepEarlyFlush();

  const JobContext context_;
  const Failures& failures_;
  Executor& executor_;

  mutable Mutex mutex_;
  CondVar changed_;                            // Signalled after each step.
  int steps_ ABSL_GUARDED_BY(mutex_) = 0;      // Submitted steps that have not finished.
  std::atomic<bool> is_flush_blocked_{false};  // Changes under the lock.
  SortingPace sorting_pace_{context_.clock};
  Requests compactions_ ABSL_GUARDED_BY(mutex_);
  Requests collections_ ABSL_GUARDED_BY(mutex_);
  Requests repairs_ ABSL_GUARDED_BY(mutex_);
  Absorbing absorbing_ ABSL_GUARDED_BY(mutex_) = Absorbing::kNo;
  bool has_started_ ABSL_GUARDED_BY(mutex_) = false;
  bool was_repair_last_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_purge_submitted_ ABSL_GUARDED_BY(mutex_) = false;
  bool are_points_submitted_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_early_flush_submitted_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_closing_ ABSL_GUARDED_BY(mutex_) = false;
  int pauses_ ABSL_GUARDED_BY(mutex_) = 0;
  int idle_waiters_ ABSL_GUARDED_BY(mutex_) = 0;  // Threads in WaitUntilIdle().

  // Used only by the running step of the job. Null if no such job runs (checked under mutex_).
  std::unique_ptr<FlushTask> flush_;
  std::unique_ptr<CompactionTask> compaction_;
  std::unique_ptr<CollectionTask> collection_;
  std::unique_ptr<RepairTask> repair_;

  // Used only by the running repair.
  std::map<std::string, RepairFindings> findings_;

  // Used only by the running compaction.
  ValueStaging staging_{context_};
  SparseFiles sparse_files_{context_};

  // Used only by the running collection.
  CollectedFiles collected_;
  CollectionPace collection_pace_;

  // Where compaction_ writes its tables. Set after its first step.
  std::optional<lsm::MergeOutput> merge_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv
