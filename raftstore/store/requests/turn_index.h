// Finds the members of a region's queue (turns.h) whose keys conflict with given keys.
//
// Most members are found by key. Those with ranges or very many keys are compared one by one.
//
// Thread-safety: none.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

// The keys in [start, end).
struct TurnSpan {
  std::string start;
  std::string end;

  static TurnSpan OfKey(const std::string& key) { return {.start = key, .end = key + '\0'}; }

  bool is_key() const {
    return end.size() == start.size() + 1 && end.back() == '\0' && end.starts_with(start);
  }
};

// The keys of a member. Each list is sorted. Two members conflict if one writes a key of the other.
struct TurnSpans {
  std::vector<TurnSpan> writes = {};
  std::vector<TurnSpan> reads = {};
};

bool ShareKeys(std::span<const TurnSpan> a, std::span<const TurnSpan> b);

class TurnIndex {
 public:
  using Id = uint64_t;  // Later members have higher IDs. 0 is no member.

  // `spans` must stay unchanged until Remove(), which ignores unknown members.
  void Add(Id id, const TurnSpans& spans);
  void Remove(Id id, const TurnSpans& spans);

  // Returns the last member before `before` that conflicts with `spans`.
  Id LastRival(const TurnSpans& spans, Id before) const;

  // Returns all members that conflict with `spans`.
  absl::btree_set<Id> Rivals(const TurnSpans& spans) const;

 private:
  using Keys = absl::btree_set<std::pair<std::string_view, Id>>;

  // Calls `visit` with each span and each set in which it can meet a conflict.
  void ForEachSearch(const TurnSpans& spans,
                     absl::FunctionRef<void(const TurnSpan&, const Keys&)> visit) const;

  Keys writes_;
  Keys reads_;
  std::map<Id, const TurnSpans*, std::greater<>> wide_;
};

}  // namespace nokv::store
