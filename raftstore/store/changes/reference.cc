#include "raftstore/store/changes/reference.h"

#include "percolator/mvcc/record.h"
#include "raftstore/store/storage/region_ranges.h"

#include <algorithm>
#include <utility>

namespace nokv::store {

void SetReference(std::string& out, uint64_t commit_ts, uint64_t start_ts,
                  std::string_view prefix) {
  out.clear();
  PutFixed(out, __builtin_bswap64(commit_ts));
  PutFixed(out, __builtin_bswap64(start_ts));
  out.append(prefix);
}

absl::StatusOr<bool> ReferToRow(std::string& out, std::string_view key, std::string_view record) {
  ASSIGN_OR_RETURN(const mvcc::VersionKeyParts parts, mvcc::SplitVersionKey(key));
  ASSIGN_OR_RETURN(const mvcc::WriteHead head, mvcc::DecodeWriteHead(record));
  SetReference(out, parts.timestamp.bits(), head.start.bits(), parts.prefix);
  return mvcc::IsVersion(head.kind);
}

std::string PositionAfter(uint64_t commit_ts) {
  std::string position;
  SetReference(position, commit_ts, UINT64_MAX, {});
  return position;
}

void RowSet::Append(RowRange range) {
  if (!ranges_.empty() && ranges_.back().end == range.start) {
    ranges_.back().end = std::move(range.end);
  } else {
    ranges_.push_back(std::move(range));
  }
}

bool RowSet::Contains(const RowRange& range) const {
  const RowRange* const found = Find(range.start);
  return found != nullptr && !EndsBefore(found->end, range.end);
}

const RowRange* RowSet::Find(std::string_view prefix) const {
  const auto found = std::partition_point(ranges_.begin(), ranges_.end(), [&](const RowRange& r) {
    return !r.end.empty() && r.end <= prefix;
  });
  return found != ranges_.end() && found->start <= prefix ? &*found : nullptr;
}

ReferenceSorter::ReferenceSorter(std::string after, std::string through, size_t bytes_max)
    : after_(std::move(after)), through_(std::move(through)), bytes_max_(bytes_max) {}

bool ReferenceSorter::Add(std::string_view reference) {
  PutLengthPrefixed(block_, reference);
  return ++count_ > 1 && size_bytes() >= bytes_max_;
}

void ReferenceSorter::Halve() {
  std::vector<std::string_view> all = All();
  count_ /= 2;
  const auto last = all.begin() + static_cast<ptrdiff_t>(count_ - 1);
  std::nth_element(all.begin(), last, all.end());
  through_ = *last;
  std::string kept;
  for (size_t i = 0; i < count_; ++i) PutLengthPrefixed(kept, all[i]);
  block_ = std::move(kept);
}

void ReferenceSorter::Clear() {
  block_.clear();
  count_ = 0;
}

std::vector<std::string_view> ReferenceSorter::All() const {
  std::vector<std::string_view> all;
  all.reserve(count_);
  ForEachReference(block_, [&all](std::string_view reference) { all.push_back(reference); });
  return all;
}

std::vector<std::string_view> ReferenceSorter::Sorted() const {
  std::vector<std::string_view> all = All();
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

}  // namespace nokv::store
