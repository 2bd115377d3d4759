// Gets timestamps from PD, many in one call.
//
// Get() uses a PD call that begins after Get() was called. So its timestamp is greater than every
// timestamp that any client received before. The first call of a client also finds out the
// cluster's ID. Of each range from PD the source uses only exact timestamps (pd/timestamp.h).
//
// A blind write uses its start only as a unique ID. For blind writes the source prefetches
// timestamps, so that the writes don't wait for PD.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "pd/timestamp.h"
#include "percolator/client/routing/pd_queue.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

namespace nokv::client {

// Returns the error for a timestamp that PD has not given out yet. `now` is a timestamp that PD has
// just given out.
absl::Status FromFutureError(mvcc::Timestamp timestamp, mvcc::Timestamp now);

class TimestampSource final : public PdQueue<mvcc::Timestamp> {
 public:
  explicit TimestampSource(Environment& environment)
      : PdQueue(environment, "timestamp", pd::kSmallCallMax) {}

  void Get(uint64_t deadline_nanos, WaiterDone done) {
    Add({.deadline_nanos = deadline_nanos, .key = {}, .done = std::move(done)});
  }

  // Like Get(), for a timestamp at which a transaction may commit. Get() returns no such timestamp.
  void GetForCommit(uint64_t deadline_nanos, WaiterDone done) {
    Add({.deadline_nanos = deadline_nanos, .key = {}, .done = std::move(done), .commits = true});
  }

  // Like Get(), but the timestamp is not unique. So one call serves thousands of these, and not
  // only 128.
  void GetShared(uint64_t deadline_nanos, WaiterDone done) {
    Add({.deadline_nanos = deadline_nanos, .key = {}, .done = std::move(done), .shares = true});
  }

  // The highest timestamp received so far. PD gives out only higher timestamps from now on.
  mvcc::Timestamp latest() const { return latest_; }

  // A low estimate of PD's time at `nanos`, in Unix milliseconds. Unlike PdClock, it goes back if
  // PD's time has stood still.
  uint64_t MillisAt(uint64_t nanos) const;

  // Calls `done` when PD has given out a timestamp whose milliseconds are above `millis`. If PD
  // doesn't answer, MillisAt() decides.
  void AwaitMillisAbove(uint64_t millis, std::function<void()> done);

  // The start of the cluster's history, as of latest(): see TsoResponse.
  mvcc::Timestamp history() const { return history_; }

  // InvalidArgument if PD has not yet given out `timestamp` or a later one.
  void CheckGiven(mvcc::Timestamp timestamp, uint64_t deadline_nanos,
                  std::function<void(absl::Status)> done);

  // Like CheckGiven(), but also InvalidArgument for a commit timestamp.
  void CheckStart(mvcc::Timestamp start, uint64_t deadline_nanos,
                  std::function<void(absl::Status)> done);

  // False if CheckStart() can't refuse `start` as a commit timestamp.
  static bool IsCommitMarked(mvcc::Timestamp start) { return pd::IsCommitMarked(start.bits()); }

  // Gets a unique timestamp that is at most 15 s old. It may have been prefetched.
  void GetPrefetched(uint64_t deadline_nanos, WaiterDone done);

  // True if there are prefetched timestamps, and all are older than 20 ms.
  bool HasOnlyOldSpares() const {
    return !spares_.empty() && FreshSpares(environment_.now_nanos()) == 0;
  }

 private:
  struct Spare {
    mvcc::Timestamp timestamp;
    uint64_t asked_nanos = 0;
  };

  void CountWrite(uint64_t now_nanos);
  size_t FreshSpares(uint64_t now_nanos) const;
  size_t SparesLacking(uint64_t now_nanos) const;
  void Call() override;
  void LearnCluster();
  void Take(const absl::StatusOr<pd::v1::TsoResponse>& response, uint64_t asked_nanos);

  std::deque<Spare> spares_;   // Oldest first.
  bool wants_spares_ = false;  // The next call brings some.
  bool is_refilling_ = false;  // A call was made only for this.

  // Blind writes are counted in periods of half the time for which a spare is fresh.
  uint64_t period_ = 0;
  size_t writes_in_period_ = 0;
  size_t writes_per_period_ = 0;  // The higher count of this period and the one before.

  mvcc::Timestamp latest_;
  uint64_t answered_nanos_ = 0;  // When PD last answered.
  mvcc::Timestamp history_;
  uint64_t commit_marks_ts_ = 0;  // See TsoResponse.
};

}  // namespace nokv::client
