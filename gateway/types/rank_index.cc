#include "gateway/types/rank_index.h"

#include "gateway/types/rank_cache.h"
#include "gateway/types/rank_index_keys.h"
#include "gateway/types/rank_level.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

constexpr unsigned kFanOutBits = 5;

// Above this many boundaries on the highest level, another level is added.
constexpr uint64_t kTopBoundaries = 128;

// Looking up one record takes as long as visiting this many.
constexpr size_t kRecordsPerSearch = 16;
constexpr size_t kWantedMin = 4;

// A command reads no more of a level at once. If the level is larger, it searches single segments.
constexpr size_t kReadBytesMax = 16 << 20;

constexpr uint64_t kSignBit = uint64_t{1} << 63;

absl::Status MissingLevel() {
  return DataLossError("a sorted set has no records for one of its levels");
}

absl::Status MissingElements() {
  return DataLossError("a sorted set has fewer elements than its index counts");
}

}  // namespace

uint64_t NumberOfScore(double score) {
  const auto bits = std::bit_cast<uint64_t>(score + 0.0);  // Turns -0 into 0.
  return (bits & kSignBit) != 0 ? ~bits : bits | kSignBit;
}

double ScoreOfNumber(uint64_t number) {
  return std::bit_cast<double>((number & kSignBit) != 0 ? number ^ kSignBit : ~number);
}

RecordRange RankIndex::Elements(const Place& start, const Place& end,
                                std::pair<std::string, std::string>* bounds) const {
  *bounds = {KeyOn(0, start.score, start.member), KeyOn(0, end.score, end.member)};
  return {.collection = collection_,
          .start = bounds->first,
          .end = bounds->second,
          .wants_values = false};
}

Scored RankIndex::ElementOf(std::string_view record_key) {
  return {.member = MemberOf(record_key), .score = ScoreOfNumber(ScoreIn(record_key))};
}

// Returns how many boundaries a level has on average.
uint64_t RankIndex::BoundariesOn(unsigned level) const {
  return shape_.size >> (kFanOutBits * level);
}

bool RankIndex::NeedsLevel(const Shape& shape) {
  return shape.levels() < kLevelsMax &&
         shape.size >> (kFanOutBits * shape.levels()) > kTopBoundaries;
}

unsigned RankIndex::TopLevelOf(std::string_view member) const {
  const uint64_t hash = XXH3_64bits_withSeed(member.data(), member.size(), shape_.seed);
  return static_cast<unsigned>(std::countr_zero(hash)) / kFanOutBits;
}

// Creates the cache if it is missing. Returns null if the index needs none, or can't have one.
absl::StatusOr<RankCache*> RankIndex::OpenCache() const {
  if (shape_.levels() == 0) return nullptr;
  std::unique_ptr<backend::CollectionCache>* const place = keyspace_.CacheOf(collection_);
  if (place == nullptr) return nullptr;
  if (*place == nullptr) {
    auto cache = std::make_unique<RankCache>();
    if (RankCache::HasJournals(keyspace_)) {
      RETURN_IF_ERROR(cache->journal().Load(keyspace_, collection_));
    }
    *place = std::move(cache);
  }
  return static_cast<RankCache*>(place->get());
}

// Returns what OpenCache() has returned.
RankCache* RankIndex::cache() const {
  std::unique_ptr<backend::CollectionCache>* const place = keyspace_.CacheOf(collection_);
  return place == nullptr ? nullptr : static_cast<RankCache*>(place->get());
}

// Returns the complete level from the cache, or null if it is not there.
RankLevel* RankIndex::Remembered(unsigned number) const {
  RankCache* const cache = this->cache();
  if (cache == nullptr) return nullptr;
  RankCache::Level& level = cache->level(number);
  if (level.has_outgrown()) level = {.is_too_large = true};
  return level.segments.is_complete() ? &level.segments : nullptr;
}

// Like Remembered(), but reads the level into the cache when all searches so far have cost about as
// much as that.
absl::StatusOr<RankLevel*> RankIndex::Remember(unsigned number, size_t searches) const {
  if (RankLevel* const known = Remembered(number); known != nullptr) return known;
  RankCache* const cache = this->cache();
  if (cache == nullptr || cache->level(number).is_too_large) return nullptr;
  RankCache::Level& level = cache->level(number);
  level.searches += searches;
  if (BoundariesOn(number) / kRecordsPerSearch > level.searches) return nullptr;
  RETURN_IF_ERROR(ReadLevel(number, RankCache::kLevelBytesMax, &level.segments));
  if (level.segments.is_complete()) return &level.segments;
  level = {.is_too_large = true};
  return nullptr;
}

// Reads the segments of a level, up to about `bytes_max`. If these are all, the level is complete.
absl::Status RankIndex::ReadLevel(unsigned level, size_t bytes_max, RankLevel* read) const {
  const std::string first = LevelKey(level);
  const std::string behind_first = Behind(first);
  const std::string start = KeyOn(level, shape_.lowest[level], {});
  const std::string end = LevelKey(level + 1);
  const std::array<RecordRange, 2> ranges = {
      RecordRange{.collection = collection_, .start = first, .end = behind_first},
      RecordRange{.collection = collection_, .start = start, .end = end, .bytes_max = bytes_max}};
  bool is_complete = true;
  const auto add = [&](size_t range, const Record& record) {
    if (read->empty() && range > 0) return false;
    read->Add(std::string(record.key), ElementsIn(record));
    is_complete = read->bytes() <= bytes_max;
    return is_complete;
  };
  RETURN_IF_ERROR(keyspace_.VisitRecords(ranges, add));
  if (read->empty()) return MissingLevel();
  if (is_complete) read->set_complete();
  return absl::OkStatus();
}

// Finds, for each key, the last segment that begins before it on the same level.
absl::StatusOr<RankLevels> RankIndex::FindSegments(std::span<const std::string> keys) const {
  std::array<size_t, kLevelsMax + 1> wanted{};
  for (const std::string& key : keys) ++wanted[LevelOf(key)];
  RankLevels levels;
  // On a cluster, Cancelled means that data must be fetched first. Go on with the other levels, so
  // that one request fetches the data for all.
  absl::Status waiting;
  std::array<bool, kLevelsMax + 1> is_waiting{};
  std::array<std::string, kLevelsMax + 1> behind_first;
  for (unsigned level = 1; level <= shape_.levels(); ++level) {
    behind_first[level] = Behind(LevelKey(level));
    if (wanted[level] == 0) continue;
    absl::StatusOr<RankLevel*> known = Remember(level, wanted[level]);
    absl::Status status = known.status();
    const bool needs_many =
        wanted[level] >= kWantedMin && BoundariesOn(level) / kRecordsPerSearch <= wanted[level];
    if (status.ok() && *known == nullptr && needs_many) {
      status = ReadLevel(level, kReadBytesMax, &levels.read[level]);
    }
    if (!status.ok() && !absl::IsCancelled(status)) return status;
    is_waiting[level] = !status.ok();
    waiting.Update(status);
    if (known.ok()) levels.known[level] = *known;
  }
  std::vector<RecordRange> ranges;
  for (const std::string& key : keys) {
    const unsigned level = LevelOf(key);
    if (is_waiting[level] || levels[level].is_complete()) continue;
    const bool is_first = key < KeyOn(level, shape_.lowest[level], {});
    ranges.push_back({.collection = collection_,
                      .start = std::string_view(key).substr(0, 1),
                      .end = is_first ? std::string_view(behind_first[level]) : key,
                      .is_reverse = !is_first,
                      .records_max = 1});
  }
  size_t count = 0;
  const auto take = [&](size_t, const Record& record) {
    levels.read[LevelOf(record.key)].Add(std::string(record.key), ElementsIn(record));
    ++count;
    return true;
  };
  if (!ranges.empty()) waiting.Update(keyspace_.VisitRecords(ranges, take));
  RETURN_IF_ERROR(waiting);
  if (count < ranges.size()) return MissingLevel();
  return levels;
}

absl::StatusOr<std::vector<uint64_t>> RankIndex::Sum(std::span<const RecordRange> ranges) const {
  std::vector<uint64_t> sums(ranges.size());
  const auto add = [&](size_t range, const Record& record) {
    sums[range] += ElementsIn(record);
    return true;
  };
  RETURN_IF_ERROR(keyspace_.VisitRecords(ranges, add));
  return sums;
}

absl::StatusOr<std::vector<uint64_t>> RankIndex::CountBefore(std::span<const Place> places) const {
  RETURN_IF_ERROR(CountJournal());
  std::vector<std::string> ends;
  for (const Place& place : places) {
    for (unsigned level = shape_.levels(); level > 0; --level) {
      ends.push_back(KeyOn(level, place.score, place.member));
    }
  }
  ASSIGN_OR_RETURN(RankLevels levels, FindSegments(ends));

  // The rank of a place is a sum of one range on each level. The range begins at the boundary that
  // was found on the level above, and ends at the one that was found on this level.
  std::deque<std::string> keys;
  std::vector<RecordRange> ranges;
  std::vector<size_t> owners;  // For each range, the index of its place in `places`.
  const auto add = [&](std::string start, std::string end, size_t owner) {
    const bool has_counts = LevelOf(start) > 0;
    ranges.push_back({.collection = collection_,
                      .start = keys.emplace_back(std::move(start)),
                      .end = keys.emplace_back(std::move(end)),
                      .wants_values = has_counts});
    owners.push_back(owner);
  };
  std::vector<uint64_t> counts(places.size());
  for (size_t i = 0; i < places.size(); ++i) {
    std::string from = LevelKey(shape_.levels());
    for (unsigned level = shape_.levels() + 1; level-- > 0;) {
      std::string to = KeyOn(level, places[i].score, places[i].member);
      if (level > 0) to = levels[level].LastBefore(to);
      std::string start = MoveTo(level, from);
      if (level > 0 && levels[level].is_complete()) {
        counts[i] += levels[level].CountBetween(start, to);
        from = std::move(to);
        continue;
      }
      const bool begins_first = start.size() < kMemberPrefixBytes && start != to;
      if (begins_first && level < shape_.levels()) {
        if (level > 0) add(start, Behind(start), i);
        start = KeyOn(level, shape_.lowest[level], {});
      }
      if (start < to) add(std::move(start), to, i);
      from = to;
    }
  }
  ASSIGN_OR_RETURN(const std::vector<uint64_t> sums, Sum(ranges));
  for (size_t i = 0; i < sums.size(); ++i) counts[owners[i]] += sums[i];
  return counts;
}

absl::StatusOr<Place> RankIndex::At(uint64_t rank) const {
  RETURN_IF_ERROR(CountJournal());
  std::string key = LevelKey(shape_.levels());
  for (unsigned level = shape_.levels() + 1; level-- > 0;) {
    ASSIGN_OR_RETURN(key, Find(level, key, &rank));
  }
  return Place{.score = ScoreIn(key), .member = std::string(MemberOf(key))};
}

// Finds the record on `level` whose elements include the one with this rank. `from` is the boundary
// where counting begins. Then subtracts the elements before the record from `rank`.
absl::StatusOr<std::string> RankIndex::Find(unsigned level, std::string_view from,
                                            uint64_t* rank) const {
  constexpr size_t kRecordsTogether = 128;  // A cluster reads all of them in one request.
  std::string start = MoveTo(level, from);
  if (level > 0) {
    ASSIGN_OR_RETURN(const RankLevel* const known, Remember(level, 1));
    const auto found = known == nullptr ? std::nullopt : known->Find(start, rank);
    if (found) return std::string(*found);
    if (known != nullptr) return MissingElements();
  }
  if (level == 0 && start.size() < kMemberPrefixBytes) start = KeyOn(0, shape_.lowest[0], {});
  const std::string end = LevelKey(level + 1);
  while (!start.empty()) {
    std::optional<std::string> found;
    const RecordRange range{.collection = collection_,
                            .start = start,
                            .end = end,
                            .records_max = kRecordsTogether,
                            .wants_values = level > 0};
    std::string next;
    size_t visited = 0;
    const auto pass = [&](size_t, const Record& record) {
      const uint64_t elements = ElementsIn(record);
      if (*rank < elements) {
        found = record.key;
        return false;
      }
      *rank -= elements;
      if (++visited == kRecordsTogether) next = Behind(record.key);
      const bool jumps = record.key.size() < kMemberPrefixBytes && level < shape_.levels();
      if (jumps) next = KeyOn(level, shape_.lowest[level], {});
      return !jumps;
    };
    RETURN_IF_ERROR(keyspace_.VisitRecords({&range, 1}, pass));
    if (found) return *std::move(found);
    start = std::move(next);
  }
  return MissingElements();
}

}  // namespace nokv::types
