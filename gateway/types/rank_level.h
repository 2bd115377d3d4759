// The segments of one level of a RankIndex (rank_index.h): all of them, or those that a command
// needs.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::types {

class RankLevel {
 public:
  bool is_complete() const { return is_complete_; }

  void set_complete() { is_complete_ = true; }

  bool empty() const { return segments_.empty(); }

  // The size in memory.
  size_t bytes() const { return bytes_; }

  // Adds a segment as it is stored.
  void Add(std::string boundary, uint64_t elements) {
    const size_t bytes = boundary.size() + kSegmentBytes;
    const Count count{.current = elements, .stored = elements};
    if (segments_.try_emplace(std::move(boundary), count).second) bytes_ += bytes;
  }

  // Returns the count of the segment that contains the key, so that the caller can change it.
  uint64_t& CountAt(std::string_view key) {
    const auto segment = SegmentAt(key);
    recent_ = segment;
    Count& count = segment->second;
    if (!std::exchange(count.is_changed, true)) changed_.push_back(segment);
    return count.current;
  }

  // Returns the count of the removed segment, or nullopt if there is none with this boundary.
  std::optional<uint64_t> Remove(std::string_view boundary) {
    const auto found = segments_.find(boundary);
    if (found == segments_.end()) return std::nullopt;
    const uint64_t elements = found->second.current;
    if (found->second.is_changed) std::erase(changed_, found);
    bytes_ -= found->first.size() + kSegmentBytes;
    recent_.reset();
    segments_.erase(found);
    return elements;
  }

  // Calls `store` with the boundary and the new count of each segment whose count has changed.
  template <typename Store>
  void StoreChanges(const Store& store) {
    for (const auto& segment : std::exchange(changed_, {})) {
      Count& count = segment->second;
      if (count.current != count.stored) store(segment->first, count.current);
      count.stored = count.current;
      count.is_changed = false;
    }
  }

  // Returns the last boundary before the key.
  std::string_view LastBefore(std::string_view key) const {
    return std::prev(segments_.lower_bound(key))->first;
  }

  // Returns the first boundary after the key. The level must be complete.
  std::optional<std::string_view> FirstAfter(std::string_view key) const {
    const auto next = segments_.upper_bound(key);
    if (next == segments_.end()) return std::nullopt;
    return next->first;
  }

  // Returns the number of elements from one boundary to another. The level must be complete.
  uint64_t CountBetween(std::string_view start, std::string_view end) const {
    uint64_t elements = 0;
    for (auto i = segments_.lower_bound(start); i != segments_.end() && i->first < end; ++i) {
      elements += i->second.current;
    }
    return elements;
  }

  // Finds the segment whose elements include the one with this rank, counted from the boundary
  // `start`. Subtracts the elements before the segment from `rank`. Returns nullopt if there are
  // too few elements. The level must be complete.
  std::optional<std::string_view> Find(std::string_view start, uint64_t* rank) const {
    for (auto i = segments_.lower_bound(start); i != segments_.end(); ++i) {
      if (*rank < i->second.current) return i->first;
      *rank -= i->second.current;
    }
    return std::nullopt;
  }

 private:
  struct Count {
    uint64_t current = 0;
    uint64_t stored = 0;
    bool is_changed = false;  // The segment is in `changed_`.
  };

  static constexpr size_t kSegmentBytes = 112;  // Without the characters of the boundary.

  using Segments = std::map<std::string, Count, std::less<>>;

  // The changes of a batch come in the order of their keys. So the segment is often the last one
  // that was used, or follows it soon.
  Segments::iterator SegmentAt(std::string_view key) {
    constexpr int kStepsMax = 6;
    if (recent_ && (*recent_)->first <= key) {
      auto next = std::next(*recent_);
      for (int step = 0; step < kStepsMax; ++step, ++next) {
        if (next == segments_.end() || key < next->first) return std::prev(next);
      }
    }
    return std::prev(segments_.upper_bound(key));
  }

  Segments segments_;  // By the keys of their boundaries.
  std::optional<Segments::iterator> recent_;
  std::vector<Segments::iterator> changed_;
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
