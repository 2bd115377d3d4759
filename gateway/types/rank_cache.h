// The cache of a RankIndex. It keeps the levels that are searched often. It also collects the
// changes of the running batch, until the counts of the segments are updated.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/rank_index.h"
#include "gateway/types/rank_index_keys.h"
#include "gateway/types/rank_level.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::types {

class RankCache final : public backend::CollectionCache {
 public:
  struct Level {
    RankLevel segments = {};  // Complete or empty.
    uint64_t searches = 0;    // So far. After enough of them, the complete level is read.
    bool is_too_large = false;
  };

  Level& level(unsigned number) { return levels_[number]; }

  // Notes a change of the element with this key on level 0, which must stay valid until the batch
  // ends.
  void NoteChange(std::string_view key, bool is_added) {
    changes_.push_back({key, is_added ? 1 : -1});
  }

  size_t changes() const { return changes_.size(); }

  // Returns the changes in the order of their keys, and forgets them. An element that was added and
  // removed again is not among them.
  std::vector<RankIndex::Change> TakeChanges() {
    std::sort(changes_.begin(), changes_.end(), [](const auto& a, const auto& b) {
      const uint64_t score_a = ScoreIn(a.first);  // Mostly decides, faster than the whole key.
      const uint64_t score_b = ScoreIn(b.first);
      return score_a != score_b ? score_a < score_b : a.first < b.first;
    });
    std::vector<RankIndex::Change> taken;
    for (size_t i = 0; i < changes_.size();) {
      const std::string_view key = changes_[i].first;
      int sum = 0;
      for (; i < changes_.size() && changes_[i].first == key; ++i) sum += changes_[i].second;
      if (sum != 0) taken.push_back({.element = RankIndex::ElementOf(key), .is_added = sum > 0});
    }
    changes_ = {};
    return taken;
  }

  // Call this after each change of the index. Finish() needs the latest shape.
  void set_index(const backend::Collection& collection, const RankIndex::Shape& shape) {
    collection_ = collection;
    shape_ = shape;
  }

  absl::Status Finish(backend::Keyspace& keyspace) override {
    if (changes_.empty()) return absl::OkStatus();
    return RankIndex(keyspace, collection_, shape_).Settle();
  }

  size_t bytes() const override {
    size_t bytes = sizeof(*this);
    for (const Level& level : levels_) bytes += level.segments.bytes();
    return bytes;
  }

 private:
  std::array<Level, RankIndex::kLevelsMax + 1> levels_;
  std::vector<std::pair<std::string_view, int>> changes_;
  backend::Collection collection_;
  RankIndex::Shape shape_;
};

}  // namespace nokv::types
