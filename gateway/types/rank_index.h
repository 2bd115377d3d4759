// The index of a large sorted set. It finds elements by score and by rank.
//
//   element  = '0' score member -> nothing             score: a big-endian number in score order
//   boundary = level score member -> elements:u64      level: '1' to '8'
//            | level -> elements:u64                   for the elements before the first boundary
// A hash of the member decides on which levels an element is a *boundary*: about one of 32 elements
// on level 1, one of 1,024 on level 2, and so on. The elements from a boundary to the next one on
// its level are a *segment*. The boundary's record has their number. So most changes update one
// number on each level, and nothing is ever rebalanced. A rank is the sum of a few short ranges:
// boundaries of the highest level, then boundaries of each lower level, and at last single
// elements.
//
// If the keyspace has caches, the index keeps the levels in memory that are searched often. It
// updates the counts once for all commands of one or more batches, or earlier if a command needs a
// count, and may store them much later (rank_cache.h, rank_journal.h).
//
// Levels are added while the set grows. Each set has its own seed for the hash. Otherwise clients
// could choose members that are all boundaries, or none.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"

#include <absl/container/inlined_vector.h>

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::types {

struct Scored {
  std::string_view member;
  double score = 0;
};

// Converts scores to numbers in the same order. -0 becomes 0.
uint64_t NumberOfScore(double score);
double ScoreOfNumber(uint64_t number);

// A position in the order of the elements, which are sorted by score and then by member. It is just
// before the element with this score and member, if there is one.
struct Place {
  uint64_t score = 0;  // From NumberOfScore(), or any number between two scores.
  std::string member = {};

  friend auto operator<=>(const Place&, const Place&) = default;
};

inline Place FirstPlace() { return {}; }

inline Place LastPlace() { return {.score = UINT64_MAX}; }  // Higher than the number of any score.

class RankLevel;
struct RankLevels;
class RankCache;

class RankIndex {
 public:
  static constexpr unsigned kLevelsMax = 8;

  struct Change {
    Scored element;
    bool is_added = true;  // False: the element is removed.
  };

  // The part of the index that is stored in the header of the sorted set. Scores are numbers from
  // NumberOfScore().
  struct Shape {
    uint64_t size = 0;  // The number of elements after all changes of the running command.
    uint64_t seed = 0;
    uint64_t highest = 0;  // The score of the last element.
    // The scores of the first element and of the first boundary on each level, or UINT64_MAX if
    // there is none. Searches begin at this score: before it there may be many removed records,
    // which the engine must skip one by one until a compaction drops them.
    absl::InlinedVector<uint64_t, kLevelsMax + 1> lowest = {UINT64_MAX};

    unsigned levels() const { return static_cast<unsigned>(lowest.size()) - 1; }
  };

  RankIndex(backend::Keyspace& keyspace, const backend::Collection& collection, const Shape& shape)
      : keyspace_(keyspace), collection_(collection), shape_(shape) {}

  const Shape& shape() const { return shape_; }

  // Returns the range of records with the elements in [start, end). `bounds` owns its keys.
  backend::RecordRange Elements(const Place& start, const Place& end,
                                std::pair<std::string, std::string>* bounds) const;

  // Decodes the key of a record in a range from Elements().
  static Scored ElementOf(std::string_view record_key);

  // Adds and removes elements. An added element must be absent, a removed one must exist.
  absl::Status Apply(std::span<const Change> changes);

  // Adds levels until there are enough for the number of elements.
  absl::Status Grow();
  static bool NeedsLevel(const Shape& shape);
  absl::Status AddLevel();

  // Returns how many elements are before each of the places.
  absl::StatusOr<std::vector<uint64_t>> CountBefore(std::span<const Place> places) const;

  // Returns the place of the element with this rank, which must exist.
  absl::StatusOr<Place> At(uint64_t rank) const;

  // Brings the records of the counts up to date, and removes the journal.
  absl::Status Settle() const;

 private:
  friend class RankCache;

  enum class Counts { kStore, kKeep };

  uint64_t BoundariesOn(unsigned level) const;
  // The highest level on which the member is a boundary, even if the index has fewer. 0 if none.
  unsigned TopLevelOf(std::string_view member) const;

  bool IsBoundary(std::string_view member, unsigned level) const {
    return TopLevelOf(member) >= level;
  }

  absl::StatusOr<RankCache*> OpenCache() const;
  RankCache* cache() const;
  RankLevel* Remembered(unsigned level) const;
  absl::StatusOr<RankLevel*> Remember(unsigned level, size_t searches) const;
  absl::Status ReadLevel(unsigned level, size_t bytes_max, RankLevel* read) const;
  absl::StatusOr<RankLevels> FindSegments(std::span<const std::string> keys) const;
  absl::StatusOr<RankLevels> FindChangedSegments(std::span<const Change> changes) const;
  absl::StatusOr<std::vector<uint64_t>> Sum(std::span<const backend::RecordRange> ranges) const;
  absl::Status CountJournal() const;
  void StoreCounts(RankCache& cache) const;
  absl::Status UpdateCounts(std::span<const Change> changes, Counts counts) const;
  absl::Status UpdateLimits(std::span<const Change> changes);
  absl::StatusOr<std::vector<std::string>> FindNextBoundaries(std::span<const std::string> keys,
                                                              const RankLevel& segments) const;
  absl::Status Split(std::vector<std::string> added, RankLevels* levels) const;
  absl::StatusOr<std::string> Find(unsigned level, std::string_view from, uint64_t* rank) const;
  void StoreRemovals(RankLevel& level) const;
  void StoreChanges(RankLevel& level) const;
  void PutCount(std::string_view key, uint64_t elements) const;

  backend::Keyspace& keyspace_;
  const backend::Collection collection_;
  Shape shape_;
};

}  // namespace nokv::types
