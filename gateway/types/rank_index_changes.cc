// The part of RankIndex that adds and removes elements, and keeps the counts.
#include "gateway/types/rank_cache.h"
#include "gateway/types/rank_index.h"
#include "gateway/types/rank_index_keys.h"
#include "gateway/types/rank_level.h"

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

// More changes than this are counted at once, without waiting for the end of the batch.
constexpr size_t kUncountedMax = 16'384;

// Guesses by their scores whether fewer elements are before `key` than after it, between the
// boundaries `start` and `end`. False at the ends of a level.
bool IsNearerToStart(std::string_view start, std::string_view key, std::string_view end) {
  if (start.size() < kMemberPrefixBytes || end.size() < kMemberPrefixBytes) return false;
  return ScoreIn(key) - ScoreIn(start) < ScoreIn(end) - ScoreIn(key);
}

}  // namespace

absl::Status RankIndex::Apply(std::span<const Change> changes) {
  ASSIGN_OR_RETURN(RankCache* const cache, OpenCache());
  KeyBuffer buffer;
  for (const auto& [element, is_added] : changes) {
    const uint64_t score = NumberOfScore(element.score);
    const std::string_view key = SetKeyOn(0, score, element.member, &buffer);
    if (is_added) {
      keyspace_.PutRecord(collection_, key, {});
    } else {
      keyspace_.RemoveRecord(collection_, key);
    }
    if (cache != nullptr) cache->journal().Add(score, element.member, is_added);
  }
  if (cache == nullptr && shape_.levels() > 0) {
    RETURN_IF_ERROR(UpdateCounts(changes, Counts::kStore));
  }
  if (cache != nullptr && cache->journal().uncounted() > kUncountedMax) RETURN_IF_ERROR(Settle());
  RETURN_IF_ERROR(UpdateLimits(changes));
  if (cache != nullptr) cache->set_index(collection_, shape_);
  return absl::OkStatus();
}

// Brings the counts up to date for a search: in memory, or else in the records.
absl::Status RankIndex::CountJournal() const {
  ASSIGN_OR_RETURN(RankCache* const cache, OpenCache());
  if (cache == nullptr || cache->journal().uncounted() == 0) return absl::OkStatus();
  if (!cache->MayKeepCounts(keyspace_, shape_)) return Settle();
  RETURN_IF_ERROR(UpdateCounts(cache->journal().TakeUncounted(), Counts::kKeep));
  if (!cache->MayKeepCounts(keyspace_, shape_)) StoreCounts(*cache);
  return absl::OkStatus();
}

absl::Status RankIndex::Settle() const {
  ASSIGN_OR_RETURN(RankCache* const cache, OpenCache());
  if (cache == nullptr || cache->journal().empty()) return absl::OkStatus();
  RETURN_IF_ERROR(UpdateCounts(cache->journal().TakeUncounted(), Counts::kStore));
  cache->journal().Clear(keyspace_, collection_);
  return absl::OkStatus();
}

// Stores the counts that the cache has kept. They must include the whole journal.
void RankIndex::StoreCounts(RankCache& cache) const {
  for (unsigned level = 1; level <= shape_.levels(); ++level) {
    StoreRemovals(cache.level(level).segments);
    StoreChanges(cache.level(level).segments);
  }
  cache.journal().Clear(keyspace_, collection_);
}

// Finds the segments whose counts the changes affect.
absl::StatusOr<RankLevels> RankIndex::FindChangedSegments(std::span<const Change> changes) const {
  RankLevels levels;
  unsigned known = 0;
  for (; known < shape_.levels(); ++known) {
    levels.known[known + 1] = Remembered(known + 1);
    if (levels.known[known + 1] == nullptr) break;
  }
  if (known == shape_.levels()) return levels;
  std::vector<std::string> ends;
  for (const auto& [element, is_added] : changes) {
    for (unsigned level = 1; level <= shape_.levels(); ++level) {
      std::string key = KeyOn(level, NumberOfScore(element.score), element.member);
      ends.push_back(Behind(key));
      // When a boundary is removed, its elements are added to the segment before it.
      if (!is_added && IsBoundary(element.member, level)) ends.push_back(std::move(key));
    }
  }
  return FindSegments(ends);
}

// kStore also stores the counts that earlier calls have kept. kKeep needs all levels in memory.
absl::Status RankIndex::UpdateCounts(std::span<const Change> changes, Counts counts) const {
  ASSIGN_OR_RETURN(RankLevels levels, FindChangedSegments(changes));
  std::vector<std::vector<std::string>> added(shape_.levels() + 1);
  std::vector<std::string> removed;
  for (const auto& [element, is_added] : changes) {
    const uint64_t score = NumberOfScore(element.score);
    const unsigned top_level = TopLevelOf(element.member);
    for (unsigned level = 1; level <= shape_.levels(); ++level) {
      levels[level].CountAt(score, element.member) += is_added ? 1 : UINT64_MAX;
      if (level > top_level) continue;
      (is_added ? added[level] : removed).push_back(KeyOn(level, score, element.member));
    }
  }
  // Remove the last boundary first, because the boundary before it may be removed too.
  std::sort(removed.begin(), removed.end(), std::greater<>());
  for (const std::string& key : removed) {
    RankLevel& level = levels[LevelOf(key)];
    const std::optional<uint64_t> elements = level.Remove(key);
    if (!elements) return DataLossError("a sorted set has no record for a boundary");
    level.CountAt(key) += *elements;
  }
  // Begin with the lowest level, because the counts of each level are sums of the level below.
  for (unsigned level = 1; level <= shape_.levels(); ++level) {
    if (counts == Counts::kStore) StoreRemovals(levels[level]);
    if (!added[level].empty()) RETURN_IF_ERROR(Split(std::move(added[level]), &levels));
    if (counts == Counts::kStore) StoreChanges(levels[level]);
  }
  return absl::OkStatus();
}

absl::Status RankIndex::UpdateLimits(std::span<const Change> changes) {
  std::array<bool, kLevelsMax + 1> is_lost{};
  bool is_highest_lost = false;
  for (const bool wants_added : {true, false}) {
    for (const auto& [element, is_added] : changes) {
      if (is_added != wants_added) continue;
      const uint64_t score = NumberOfScore(element.score);
      if (is_added) shape_.highest = std::max(shape_.highest, score);
      if (!is_added && score == shape_.highest) is_highest_lost = true;
      const unsigned top_level = std::min(TopLevelOf(element.member), shape_.levels());
      for (unsigned level = 0; level <= top_level; ++level) {
        uint64_t& lowest = shape_.lowest[level];
        if (is_added) lowest = std::min(lowest, score);
        if (!is_added && score == lowest) is_lost[level] = true;
      }
    }
  }
  // If an element or a boundary with the lowest or highest score was removed, search for the new
  // limit. Boundaries are stored together with the counts.
  const bool is_boundary_lost =
      std::find(is_lost.begin() + 1, is_lost.end(), true) != is_lost.end();
  if (!is_boundary_lost && !is_lost[0] && !is_highest_lost) return absl::OkStatus();
  if (is_boundary_lost) RETURN_IF_ERROR(Settle());
  std::deque<std::string> keys;
  std::vector<RecordRange> ranges;
  std::vector<uint64_t*> limits;
  const auto search = [&](std::string start, std::string end, uint64_t* limit) {
    ranges.push_back({.collection = collection_,
                      .start = keys.emplace_back(std::move(start)),
                      .end = keys.emplace_back(std::move(end)),
                      .records_max = 1,
                      .wants_values = false});
    limits.push_back(limit);
  };
  for (unsigned level = 0; level <= shape_.levels(); ++level) {
    if (!is_lost[level]) continue;
    search(KeyOn(level, shape_.lowest[level], {}), LevelKey(level + 1), &shape_.lowest[level]);
    shape_.lowest[level] = UINT64_MAX;
  }
  if (is_highest_lost) {
    search(LevelKey(0), KeyOn(0, shape_.highest + 1, {}), &shape_.highest);
    ranges.back().is_reverse = true;
    shape_.highest = 0;
  }
  return keyspace_.VisitRecords(ranges, [&](size_t range, const Record& record) {
    *limits[range] = ScoreIn(record.key);
    return true;
  });
}

// Returns the first boundary after each of the keys, which are on the level of `segments`. Returns
// the end of the level where there is none.
absl::StatusOr<std::vector<std::string>> RankIndex::FindNextBoundaries(
    std::span<const std::string> keys, const RankLevel& segments) const {
  const std::string level_end = LevelKey(LevelOf(keys[0]) + 1);
  std::vector<std::string> next(keys.size(), level_end);
  if (segments.is_complete()) {
    for (size_t i = 0; i < keys.size(); ++i) {
      next[i] = segments.FirstAfter(keys[i]).value_or(level_end);
    }
    return next;
  }
  std::vector<RecordRange> ranges;
  for (const std::string& key : keys) {
    ranges.push_back({.collection = collection_,
                      .start = key,
                      .end = level_end,
                      .records_max = 1,
                      .wants_values = false});
  }
  RETURN_IF_ERROR(keyspace_.VisitRecords(ranges, [&](size_t range, const Record& record) {
    next[range] = record.key;
    return true;
  }));
  return next;
}

// Begins new segments at the added boundaries, and subtracts their elements from the old ones.
absl::Status RankIndex::Split(std::vector<std::string> added, RankLevels* levels) const {
  std::sort(added.begin(), added.end());
  const unsigned level = LevelOf(added[0]);
  RankLevel& segments = (*levels)[level];
  const std::string level_end = LevelKey(level + 1);
  // A new segment ends at the next boundary, which is an old one or another new one.
  ASSIGN_OR_RETURN(std::vector<std::string> ends, FindNextBoundaries(added, segments));
  std::vector<std::string> starts;
  std::vector<bool> counts_rest(added.size());  // Of the old segment, instead of the new one.
  for (size_t i = 0; i < added.size(); ++i) {
    std::string_view start = added[i];
    if (i + 1 < added.size() && added[i + 1] < ends[i]) {
      ends[i] = added[i + 1];
    } else if (segments.is_complete() &&
               IsNearerToStart(segments.LastBefore(start), start, ends[i])) {
      counts_rest[i] = true;
      ends[i] = added[i];
      start = segments.LastBefore(start);
    }
    starts.push_back(MoveTo(level - 1, start));
    ends[i] = ends[i] == level_end ? LevelKey(level) : MoveTo(level - 1, ends[i]);
  }

  const RankLevel& below = (*levels)[level - 1];
  std::vector<uint64_t> sizes;
  std::vector<RecordRange> ranges;
  for (size_t i = 0; i < added.size(); ++i) {
    if (below.is_complete()) {
      sizes.push_back(below.CountBetween(starts[i], ends[i]));
      continue;
    }
    ranges.push_back(
        {.collection = collection_, .start = starts[i], .end = ends[i], .wants_values = level > 1});
  }
  if (!ranges.empty()) {
    ASSIGN_OR_RETURN(sizes, Sum(ranges));
  }
  for (size_t i = 0; i < added.size(); ++i) {
    if (counts_rest[i]) sizes[i] = segments.CountAt(added[i]) - sizes[i];
  }
  for (size_t i = 0; i < added.size(); ++i) segments.CountAt(added[i]) -= sizes[i];
  for (size_t i = 0; i < added.size(); ++i) segments.AddNew(std::move(added[i]), sizes[i]);
  return absl::OkStatus();
}

void RankIndex::StoreRemovals(RankLevel& level) const {
  level.StoreRemovals([this](std::string_view key) { keyspace_.RemoveRecord(collection_, key); });
}

void RankIndex::StoreChanges(RankLevel& level) const {
  level.StoreChanges([this](std::string_view key, uint64_t elements) { PutCount(key, elements); });
}

void RankIndex::PutCount(std::string_view key, uint64_t elements) const {
  char bytes[sizeof(elements)];
  StoreFixed(bytes, elements);
  keyspace_.PutRecord(collection_, key, keyspace_.Keep({bytes, sizeof(bytes)}));
}

absl::Status RankIndex::Grow() {
  while (NeedsLevel(shape_)) RETURN_IF_ERROR(AddLevel());
  return absl::OkStatus();
}

absl::Status RankIndex::AddLevel() {
  RETURN_IF_ERROR(Settle());
  const unsigned level = shape_.levels() + 1;
  const std::string start = LevelKey(shape_.levels());
  const std::string end = LevelKey(level);

  struct Segment {
    std::string boundary;
    uint64_t elements;
  };

  std::vector<Segment> segments = {{.boundary = end, .elements = 0}};
  const RecordRange range{.collection = collection_, .start = start, .end = end};
  const auto add = [&](size_t, const Record& record) {
    const bool is_first = record.key.size() < kMemberPrefixBytes;
    if (!is_first && IsBoundary(MemberOf(record.key), level)) {
      segments.push_back({.boundary = MoveTo(level, record.key), .elements = 0});
    }
    segments.back().elements += ElementsIn(record);
    return true;
  };
  RETURN_IF_ERROR(keyspace_.VisitRecords({&range, 1}, add));
  for (const Segment& segment : segments) PutCount(segment.boundary, segment.elements);
  shape_.lowest.push_back(segments.size() > 1 ? ScoreIn(segments[1].boundary) : UINT64_MAX);
  return absl::OkStatus();
}

}  // namespace nokv::types
