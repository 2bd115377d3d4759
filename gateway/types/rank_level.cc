#include "gateway/types/rank_level.h"

#include "engine/base/prefetch.h"
#include "gateway/types/rank_index_keys.h"

#include <algorithm>
#include <utility>

namespace nokv::types {
namespace {

// Unlike ScoreIn(), this accepts the keys at the start of a level, which have no score.
uint64_t ScoreOrZero(std::string_view key) {
  return key.size() < kMemberPrefixBytes ? 0 : ScoreIn(key);
}

}  // namespace

size_t RankLevel::CountBefore(std::string_view key) const {
  const uint64_t score = ScoreOrZero(key);
  const auto is_before = [&](const Item& item) {
    return item.score != score ? item.score < score : item.segment->boundary < key;
  };
  return static_cast<size_t>(std::partition_point(order_.begin(), order_.end(), is_before) -
                             order_.begin());
}

void RankLevel::Add(std::string boundary, uint64_t elements) {
  Insert(std::move(boundary), elements);
}

void RankLevel::AddNew(std::string boundary, uint64_t elements) {
  Segment* const segment = Insert(std::move(boundary), elements);
  if (segment == nullptr) return;
  segment->stored = kNotStored;
  segment->is_changed = true;
  changed_.push_back(segment);
}

RankLevel::Segment* RankLevel::Insert(std::string boundary, uint64_t elements) {
  const bool is_last = empty() || order_.back().segment->boundary < boundary;
  const size_t index = is_last ? order_.size() : CountBefore(boundary);
  if (HasAt(index, boundary)) return nullptr;
  bytes_ += boundary.size() + kSegmentBytes;
  const uint64_t score = ScoreOrZero(boundary);
  segments_.push_front({.current = elements, .stored = elements, .boundary = std::move(boundary)});
  order_.insert(order_.begin() + static_cast<ptrdiff_t>(index), {score, segments_.begin()});
  return &segments_.front();
}

uint64_t& RankLevel::CountAt(uint64_t score, std::string_view member) {
  const auto begins_by = [&](const Item& item) {
    if (item.score != score) return item.score < score;
    const std::string_view boundary = item.segment->boundary;
    return boundary.size() < kMemberPrefixBytes || MemberOf(boundary) <= member;
  };
  constexpr size_t kStepsMax = 8;
  const size_t limit = std::min(recent_ + kStepsMax, order_.size());
  size_t end = recent_;  // Becomes the index after the segment.
  while (end < limit && begins_by(order_[end])) ++end;
  if (end == recent_ || (end == limit && limit < order_.size())) {
    end = static_cast<size_t>(std::partition_point(order_.begin(), order_.end(), begins_by) -
                              order_.begin());
  }
  // The next elements are probably in the next segments.
  for (size_t i = std::max(limit, end); i < std::min(end - 1 + kStepsMax, order_.size()); ++i) {
    PrefetchLine(&*order_[i].segment);
  }
  recent_ = end - 1;
  Segment& segment = *order_[recent_].segment;
  if (!std::exchange(segment.is_changed, true)) {
    changed_.push_back(&segment);
    PrefetchLine(segment.boundary.data());  // For StoreChanges().
  }
  return segment.current;
}

uint64_t& RankLevel::CountAt(std::string_view key) { return CountAt(ScoreIn(key), MemberOf(key)); }

std::optional<uint64_t> RankLevel::Remove(std::string_view boundary) {
  const size_t index = CountBefore(boundary);
  if (!HasAt(index, boundary)) return std::nullopt;
  const auto segment = order_[index].segment;
  const uint64_t elements = segment->current;
  if (segment->is_changed) std::erase(changed_, &*segment);
  if (segment->stored == kNotStored) {
    bytes_ -= segment->boundary.size() + kSegmentBytes;
  } else {
    removed_.push_back(std::move(segment->boundary));
  }
  order_.erase(order_.begin() + static_cast<ptrdiff_t>(index));
  segments_.erase(segment);
  return elements;
}

std::string_view RankLevel::LastBefore(std::string_view key) const {
  return order_[CountBefore(key) - 1].segment->boundary;
}

std::optional<std::string_view> RankLevel::FirstAfter(std::string_view key) const {
  size_t index = CountBefore(key);
  if (HasAt(index, key)) ++index;
  if (index == order_.size()) return std::nullopt;
  return order_[index].segment->boundary;
}

uint64_t RankLevel::CountBetween(std::string_view start, std::string_view end) const {
  const size_t last =
      empty() || order_.back().segment->boundary < end ? order_.size() : CountBefore(end);
  uint64_t elements = 0;
  for (size_t i = CountBefore(start); i < last; ++i) elements += order_[i].segment->current;
  return elements;
}

std::optional<std::string_view> RankLevel::Find(std::string_view start, uint64_t* rank) const {
  for (size_t i = CountBefore(start); i < order_.size(); ++i) {
    const Segment& segment = *order_[i].segment;
    if (*rank < segment.current) return segment.boundary;
    *rank -= segment.current;
  }
  return std::nullopt;
}

}  // namespace nokv::types
