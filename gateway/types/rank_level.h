// The segments of one level of a RankIndex (rank_index.h): all of them, or those that a command
// needs.
//
// The segments are in an array, in the order of their boundaries. Searches are far more frequent
// than new boundaries, and mostly need only the scores in this array. Adding or removing a boundary
// moves the rest of the array: up to 1 MiB for a level that stays in memory.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

// All keys are those of records on this level.
class RankLevel {
 public:
  RankLevel() = default;
  RankLevel(RankLevel&&) = default;
  RankLevel& operator=(RankLevel&&) = default;

  bool is_complete() const { return is_complete_; }

  void set_complete() { is_complete_ = true; }

  bool empty() const { return order_.empty(); }

  // The size in memory.
  size_t bytes() const { return bytes_; }

  // Adds a segment as it is stored, unless the level has it already.
  void Add(std::string boundary, uint64_t elements);

  // Adds a segment that is not stored yet.
  void AddNew(std::string boundary, uint64_t elements);

  // Returns the count of the segment that contains the element, so that the caller can change it.
  // `score` is from NumberOfScore(). This is fastest for elements in ascending order.
  uint64_t& CountAt(uint64_t score, std::string_view member);
  uint64_t& CountAt(std::string_view key);

  // Returns the count of the removed segment, or nullopt if there is none with this boundary.
  std::optional<uint64_t> Remove(std::string_view boundary);

  // The number of records that StoreRemovals() and StoreChanges() would change, at most.
  size_t unstored() const { return removed_.size() + changed_.size(); }

  // Calls `remove` with each stored boundary that was removed. Call this before StoreChanges(),
  // because the boundary may have been added again.
  template <typename Remove>
  void StoreRemovals(const Remove& remove) {
    for (const std::string& boundary : removed_) {
      remove(boundary);
      bytes_ -= boundary.size() + kSegmentBytes;
    }
    removed_.clear();
  }

  // Calls `store` with the boundary and the count of each segment that is new or has changed.
  template <typename Store>
  void StoreChanges(const Store& store) {
    for (Segment* const segment : changed_) {
      if (segment->current != segment->stored) store(segment->boundary, segment->current);
      segment->stored = segment->current;
      segment->is_changed = false;
    }
    changed_.clear();
  }

  // Returns the last boundary before the key.
  std::string_view LastBefore(std::string_view key) const;

  // Returns the first boundary after the key. The level must be complete.
  std::optional<std::string_view> FirstAfter(std::string_view key) const;

  // Returns the number of elements from one boundary to another. The level must be complete.
  uint64_t CountBetween(std::string_view start, std::string_view end) const;

  // Finds the segment whose elements include the one with this rank, counted from the boundary
  // `start`. Subtracts the elements before the segment from `rank`. Returns nullopt if there are
  // too few elements. The level must be complete.
  std::optional<std::string_view> Find(std::string_view start, uint64_t* rank) const;

 private:
  struct Segment {
    uint64_t current = 0;
    uint64_t stored = 0;      // kNotStored if the segment has no record.
    bool is_changed = false;  // The segment is in `changed_`.
    std::string boundary;
  };

  struct Item {
    uint64_t score;  // Of the boundary. 0 for the first segment, which has none.
    std::list<Segment>::iterator segment;
  };

  static constexpr size_t kSegmentBytes = 112;  // Without the characters of the boundary.

  static constexpr uint64_t kNotStored = UINT64_MAX;

  // Returns null if the level has the boundary already.
  Segment* Insert(std::string boundary, uint64_t elements);

  // Returns the number of boundaries before the key.
  size_t CountBefore(std::string_view key) const;

  bool HasAt(size_t index, std::string_view boundary) const {
    return index < order_.size() && order_[index].segment->boundary == boundary;
  }

  std::list<Segment> segments_;  // In no particular order.
  std::vector<Item> order_;
  size_t recent_ = 0;  // The index that CountAt() has found last. Only a hint.
  std::vector<Segment*> changed_;
  std::vector<std::string> removed_;  // Boundaries that still have records.
  size_t bytes_ = 0;
  bool is_complete_ = false;
};

// The segments that a command needs, by level.
struct RankLevels {
  static constexpr size_t kCount = 9;

  RankLevel& operator[](unsigned level) {
    return known[level] != nullptr ? *known[level] : read[level];
  }

  std::array<RankLevel*, kCount> known{};  // Complete levels in memory.
  std::array<RankLevel, kCount> read;
};

}  // namespace nokv::types
