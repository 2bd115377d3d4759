#include "ops/backup/changes/segment_writer.h"

#include "engine/vfs/file_system.h"
#include "ops/backup/changes/times.h"

#include <algorithm>

namespace nokv::backup {

absl::Status SegmentWriter::Open(uint64_t cluster_id) {
  const SegmentFiles files(store_);
  ASSIGN_OR_RETURN(const uint64_t number, files.Last());
  next_.cluster_id = cluster_id;
  BeginChain(number + 1);
  if (number == 0) return absl::OkStatus();
  // A killed run may have left the names of its last segment and of its folders unsynced.
  const std::string folder(vfs::DirectoryOf(SegmentFiles::NameOf(number)));
  RETURN_IF_ERROR(store_.Sync(folder));
  RETURN_IF_ERROR(store_.Sync(std::string(vfs::DirectoryOf(folder))));
  RETURN_IF_ERROR(store_.Sync(""));
  const absl::StatusOr<Segment> last = files.Read(number);
  if (absl::IsDataLoss(last.status())) {
    progress_.Say(fmt::format("WARNING: {}; beginning again with a full backup",
                              StdView(last.status().message())));
    ASSIGN_OR_RETURN(const SegmentIndex index, files.Index());
    if (!index.chains.empty()) next_.cluster_id = index.chains.back().cluster_id;
  } else {
    RETURN_IF_ERROR(last.status());
    Continue(*last);
  }
  if (next_.cluster_id == cluster_id) return absl::OkStatus();
  return FailedPreconditionError(
      "{}: has the changes of cluster {:016x}, but this is cluster {:016x}\n"
      "give each cluster its own directory or prefix, also one that was restored from here",
      store_.PathOf(""), next_.cluster_id, cluster_id);
}

void SegmentWriter::BeginChain(uint64_t number) {
  next_ = {.number = number, .chain = number, .cluster_id = next_.cluster_id};
  changes_.clear();
  stored_ts_ = 0;
}

void SegmentWriter::Continue(const Segment& last) {
  next_ = last.header;
  ++next_.number;
  next_.after_ts = last.header.newest_ts;
  next_.previous_hash = last.hash;
  changes_.clear();
  stored_ts_ = last.header.complete_ts;
  stored_nanos_ = clock_.MonotonicNanos();
}

absl::Status SegmentWriter::Receive() {
  const absl::StatusOr<FeedPosition> position =
      feed_.Next({next_.complete_ts, next_.history_id}, [this](const CommittedRow& change) {
        AppendChange(changes_, change);
        next_.newest_ts = std::max(next_.newest_ts, change.commit_ts);
        return absl::OkStatus();
      });
  if (absl::IsOutOfRange(position.status()) && next_.complete_ts != 0) {
    progress_.Say(
        fmt::format("WARNING: the times from {} to the next full backup can't be restored: {}",
                    TimeText(stored_ts_), StdView(position.status().message())));
    BeginChain(next_.number);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(position.status());
  if (next_.complete_ts == 0) chain_ts_ = next_.after_ts = position->complete_ts;
  next_.complete_ts = position->complete_ts;
  next_.newest_ts = std::max(next_.newest_ts, position->complete_ts);
  next_.history_id = position->history_id;
  return absl::OkStatus();
}

bool SegmentWriter::IsDue() const {
  if (stored_chain_ != next_.chain || changes_.size() >= kSegmentBytes) return true;
  const bool is_idle = changes_.empty() && stored_ts_ >= next_.after_ts && stored_ts_ > base_ts_;
  return absl::Nanoseconds(clock_.MonotonicNanos() - stored_nanos_) >=
         (is_idle ? kIdlePeriod : kPeriod);
}

absl::Status SegmentWriter::Step() {
  if (!file_) RETURN_IF_ERROR(Receive());
  return IsDue() || file_ ? Flush() : AdvanceHold();
}

absl::Status SegmentWriter::Flush() {
  if (changes_.empty() && next_.complete_ts == stored_ts_) return AdvanceHold();
  if (!file_) {
    ASSIGN_OR_RETURN(file_, EncodeSegment(next_, changes_));
  }
  const std::string name = SegmentFiles::NameOf(next_.number);
  const absl::Status created = store_.Create(name, *file_);
  if (absl::IsAlreadyExists(created)) {
    return AlreadyExistsError(
        "{}: another process has written this segment\n"
        "run only one `nokv backup follow` for each directory or prefix",
        store_.PathOf(name));
  }
  RETURN_IF_ERROR(created);
  ASSIGN_OR_RETURN(const Segment stored, DecodeSegment(*file_));
  file_.reset();
  Continue(stored);
  stored_chain_ = next_.chain;
  return AdvanceHold();
}

absl::Status SegmentWriter::AdvanceHold() {
  const uint64_t base_ts = base_ts_;
  const bool can_restore = base_ts != 0 && chain_ts_ <= base_ts && base_ts <= stored_ts_;
  if (!can_restore || held_ts_ == stored_ts_) return absl::OkStatus();
  held_ts_ = stored_ts_;  // After a failure, the next segment tries again.
  return feed_.Hold(stored_ts_);
}

}  // namespace nokv::backup
