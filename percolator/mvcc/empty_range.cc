#include "percolator/mvcc/empty_range.h"

#include "percolator/mvcc/key_codec.h"

#include <utility>

namespace nokv::mvcc {
namespace {

// Skipping a range costs about as much as reading this many records.
constexpr uint64_t kSkipCost = 8;
constexpr uint64_t kCostWorthKnowing = 3 * kSkipCost;

}  // namespace

const EmptyRange* FindEmptyRange(std::span<const EmptyRange> ranges, std::string_view user_key) {
  const auto found = std::partition_point(
      ranges.begin(), ranges.end(), [&](const EmptyRange& range) { return range.end <= user_key; });
  return found != ranges.end() && found->start <= user_key ? &*found : nullptr;
}

void EmptyRangeFinder::PassKey(std::string_view user_key, const EmptySince& since,
                               uint64_t records) {
  if (!is_forward_ && edge_.empty()) edge_ = NextUserKey(user_key);
  since_.Include(since);
  cost_ += records;
}

void EmptyRangeFinder::PassRange(const EmptyRange& range) {
  since_.Include(range.since);
  cost_ += kSkipCost;
}

void EmptyRangeFinder::MeetKey(std::string_view user_key) {
  if (cost_ >= kCostWorthKnowing)
    Close(is_forward_ ? std::string(user_key) : NextUserKey(user_key));
  since_ = {};
  cost_ = 0;
  edge_.assign(user_key);
  if (is_forward_) edge_.push_back('\0');
}

void EmptyRangeFinder::Jump(std::string_view user_key, std::string_view end) {
  MeetKey(user_key);
  edge_.assign(end);
}

void EmptyRangeFinder::Close(std::string_view bound) {
  EmptyRange range{.start = edge_, .end = std::string(bound), .since = since_};
  if (!is_forward_) range.start.swap(range.end);
  if (range.start < range.end) found_.push_back(std::move(range));
}

std::vector<EmptyRange> EmptyRangeFinder::Finish(std::string_view bound) {
  if (cost_ >= kCostWorthKnowing) Close(bound);
  return std::move(found_);
}

}  // namespace nokv::mvcc
