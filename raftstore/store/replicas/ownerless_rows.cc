#include "raftstore/store/replicas/ownerless_rows.h"

#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/region_removal.h"

#include <utility>
#include <vector>

namespace nokv::store {
namespace {

constexpr size_t kOwnerlessSpansMax = 16;  // In one call of DeleteDue().

}  // namespace

absl::Status OwnerlessRows::Load() {
  ASSIGN_OR_RETURN(const std::vector<KeySpan> spans, LoadOwnerless(shared_.db, families_.meta));
  for (const KeySpan& span : spans) Note(span);
  return absl::OkStatus();
}

std::string OwnerlessRows::EndOf(const KeySpan& span) const {
  const auto known = by_start_.find(span.start);
  const bool is_within = known != by_start_.end() && EndsBefore(span.end, known->second.end);
  return is_within ? known->second.end : span.end;
}

void OwnerlessRows::AddRecord(const KeySpan& span, WriteBatch& batch) const {
  batch.Set(OwnerlessKey(span.start), EncodeOwnerless(EndOf(span)), families_.meta);
}

void OwnerlessRows::Note(const KeySpan& span) {
  const auto wait_nanos =
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.ownerless_rows_wait));
  Waiting waiting{.end = EndOf(span), .due_nanos = shared_.now_nanos + wait_nanos};
  by_start_[span.start] = std::move(waiting);
}

absl::Status OwnerlessRows::DeleteDue(const RegionRanges& ranges) {
  std::vector<KeySpan> due;
  for (const auto& [start, waiting] : by_start_) {
    if (due.size() == kOwnerlessSpansMax) break;
    if (shared_.now_nanos < waiting.due_nanos && !shared_.is_disk_full()) continue;
    due.push_back({.start = start, .end = waiting.end});
  }
  for (const KeySpan& span : due) {
    const std::vector<KeySpan> gaps = ranges.GapsIn(span);
    WriteBatch batch;
    for (const KeySpan& gap : gaps) AddDeletion(gap, families_, batch);
    batch.Delete(OwnerlessKey(span.start), families_.meta);
    RETURN_IF_ERROR(shared_.db.Write(batch, {.never_wait = true}));
    for (const KeySpan& gap : gaps) {
      const RowBounds bounds = BoundsOf(gap);
      shared_.locks.DeleteRange(bounds.start, bounds.end);
    }
    by_start_.erase(span.start);
  }
  return absl::OkStatus();
}

}  // namespace nokv::store
