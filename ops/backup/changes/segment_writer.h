// Stores the changes of a cluster as segments. It continues the last chain if the cluster still has
// that history, and begins a new one otherwise.
//
// Thread-safety: chain() and set_base_ts() are safe. The other calls block.
#pragma once

#include "engine/base/clock.h"
#include "ops/backup/changes/segment_files.h"

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

namespace nokv::backup {

struct FeedPosition {
  uint64_t complete_ts = 0;  // 0 stands for now.
  std::string history_id = {};
};

class ChangeFeed {
 public:
  virtual ~ChangeFeed() = default;

  // Visits the next changes, and returns within about a second. The first call, and each one after
  // a failure, only begins a watch at `from`. OutOfRange if the cluster has lost that history.
  virtual absl::StatusOr<FeedPosition> Next(const FeedPosition& from, ChangeVisitor visit) = 0;

  // Keeps the history above `ts`, and reports that `ts` can be restored.
  virtual absl::Status Hold(uint64_t ts) = 0;
};

class SegmentWriter {
 public:
  static constexpr absl::Duration kPeriod = absl::Seconds(1);
  static constexpr absl::Duration kIdlePeriod = absl::Seconds(10);
  static constexpr size_t kSegmentBytes = 2 << 20;  // The last batch may exceed this.

  SegmentWriter(ObjectStore& store, ChangeFeed& feed, Clock& clock, Progress& progress)
      : store_(store), feed_(feed), clock_(clock), progress_(progress) {}

  // Finds the last segment. FailedPrecondition if it belongs to another cluster.
  absl::Status Open(uint64_t cluster_id);

  // Takes one batch from the feed, and stores a segment if one is due. AlreadyExists if there is a
  // second writer. After other failures, the next call continues.
  absl::Status Step();

  // Stores the changes that have arrived.
  absl::Status Flush();

  // The chain of the last segment that this object has stored, or 0.
  uint64_t chain() const { return stored_chain_; }

  // Names a full backup of the present chain, or 0 for none. Only then does the hold advance.
  void set_base_ts(uint64_t ts) { base_ts_ = ts; }

 private:
  void BeginChain(uint64_t number);
  void Continue(const Segment& last);
  absl::Status Receive();
  bool IsDue() const;
  absl::Status AdvanceHold();

  ObjectStore& store_;
  ChangeFeed& feed_;
  Clock& clock_;
  Progress& progress_;
  SegmentHeader next_;
  std::string changes_;
  std::optional<std::string> file_;  // A write whose reply was lost must be repeated byte for byte.
  uint64_t stored_nanos_ = 0;
  uint64_t stored_ts_ = 0;
  uint64_t held_ts_ = 0;
  uint64_t chain_ts_ = 0;  // The start of the chain, if this object has begun it.
  std::atomic<uint64_t> stored_chain_ = 0;
  std::atomic<uint64_t> base_ts_ = 0;
};

}  // namespace nokv::backup
