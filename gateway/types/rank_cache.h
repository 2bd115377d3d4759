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
    changes_.push_back({.score = ScoreIn(key), .key = key, .added = is_added ? 1 : -1});
  }

  size_t changes() const { return changes_.size(); }

  // Returns the changes in the order of their keys, and forgets them. An element that was added and
  // removed again is not among them.
  std::vector<RankIndex::Change> TakeChanges() {
    std::sort(changes_.begin(), changes_.end(), [](const Noted& a, const Noted& b) {
      return a.score != b.score ? a.score < b.score : a.key < b.key;
    });
    std::vector<RankIndex::Change> taken;
    taken.reserve(changes_.size());
    for (auto next = changes_.begin(); next != changes_.end();) {
      const Noted& first = *next++;
      int sum = first.added;
      while (next != changes_.end() && next->score == first.score && next->key == first.key) {
        sum += next++->added;
      }
      if (sum == 0) continue;
      RankIndex::Change& change = taken.emplace_back();
      change.element.member = MemberOf(first.key);
      change.element.score = ScoreOfNumber(first.score);
      change.is_added = sum > 0;
    }
    changes_ = std::vector<Noted>();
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
  struct Noted {
    uint64_t score;  // Mostly decides the order, faster than the key.
    std::string_view key;
    int added;  // 1 or -1.
  };

  std::array<Level, RankIndex::kLevelsMax + 1> levels_;
  std::vector<Noted> changes_;
  backend::Collection collection_;
  RankIndex::Shape shape_;
};

}  // namespace nokv::types
