#include "pd/group/term_writer.h"

#include "pd/group/wire.h"
#include "pd/injected_fault.h"
#include "pd/storage/records.h"
#include "pd/storage/user_records.h"
#include "pd/timestamp.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

constexpr uint64_t kBusyBytes = 2 << 20;  // Time marks wait behind these bytes.
constexpr size_t kTimeMarksKept = 4;

// Marks and users change in memory only after their own save has succeeded.
bool IsSavedAlone(const WriteBatch& batch) {
  bool is_alone = false;
  batch.ForEach([&is_alone](const Change& change) {
    is_alone = change.key == kTimeMarkKey || change.key == kIdMarkKey || IsUserRecord(change.key);
  });
  return is_alone;
}

}  // namespace

absl::Status TermWriter::Write(const WriteBatch& batch) {
  raft::Payload records(EncodeRecords(batch));
  absl::StatusOr<raft::Index> index;
  group_.Drive([&](Replica& replica) { index = replica.Propose(term_, std::move(records)); });
  // The driver's next batch repeats the changes of one that has failed.
  if (!IsSavedAlone(batch)) has_unsaved_changes_ = !index.ok();
  RETURN_IF_ERROR(index.status());
  MutexLock lock(mutex_);
  last_index_ = std::max(last_index_, *index);
  return absl::OkStatus();
}

absl::Status TermWriter::SaveTimeMark(uint64_t high_water_ms) {
  RETURN_IF_ERROR(StateWriter::SaveTimeMark(high_water_ms));
  MutexLock lock(mutex_);
  time_marks_[high_water_ms] = last_index_;
  if (time_marks_.size() > kTimeMarksKept) time_marks_.erase(time_marks_.begin());
  return absl::OkStatus();
}

bool TermWriter::IsBusy() { return group_.Read(&Replica::uncommitted_bytes) > kBusyBytes; }

raft::Index TermWriter::last_index() {
  MutexLock lock(mutex_);
  return last_index_;
}

raft::Index TermWriter::IndexCovering(uint64_t timestamp) {
  if (Injected(Fault::kWindowNotReplicated)) return 0;
  MutexLock lock(mutex_);
  const auto mark = time_marks_.upper_bound(PhysicalMs(timestamp));
  return mark == time_marks_.end() ? last_index_ : mark->second;
}

void TermWriter::Hold(raft::Index index, Release release) {
  group_.Drive([&](Replica& replica) { replica.Hold(term_, index, std::move(release)); });
}

}  // namespace nokv::pd
