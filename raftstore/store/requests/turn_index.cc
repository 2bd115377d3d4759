#include "raftstore/store/requests/turn_index.h"

#include <algorithm>
#include <functional>
#include <iterator>

namespace nokv::store {
namespace {

constexpr size_t kIndexedKeysMax = 1024;

bool AreFewKeys(const std::vector<TurnSpan>& spans) {
  return spans.size() <= kIndexedKeysMax &&
         std::all_of(spans.begin(), spans.end(), std::mem_fn(&TurnSpan::is_key));
}

bool AreRivals(const TurnSpans& a, const TurnSpans& b) {
  return ShareKeys(a.writes, b.writes) || ShareKeys(a.writes, b.reads) ||
         ShareKeys(a.reads, b.writes);
}

}  // namespace

bool ShareKeys(std::span<const TurnSpan> a, std::span<const TurnSpan> b) {
  if (a.size() > b.size()) std::swap(a, b);
  return std::any_of(a.begin(), a.end(), [b](const TurnSpan& span) {
    const auto next = std::partition_point(
        b.begin(), b.end(), [&span](const TurnSpan& other) { return other.end <= span.start; });
    return next != b.end() && next->start < span.end;
  });
}

void TurnIndex::Add(Id id, const TurnSpans& spans) {
  if (!AreFewKeys(spans.writes) || !AreFewKeys(spans.reads)) {
    wide_.emplace(id, &spans);
    return;
  }
  for (const TurnSpan& span : spans.writes) writes_.emplace(span.start, id);
  for (const TurnSpan& span : spans.reads) reads_.emplace(span.start, id);
}

void TurnIndex::Remove(Id id, const TurnSpans& spans) {
  if (wide_.erase(id) > 0) return;
  for (const TurnSpan& span : spans.writes) writes_.erase({span.start, id});
  for (const TurnSpan& span : spans.reads) reads_.erase({span.start, id});
}

void TurnIndex::ForEachSearch(const TurnSpans& spans,
                              absl::FunctionRef<void(const TurnSpan&, const Keys&)> visit) const {
  for (const TurnSpan& span : spans.reads) visit(span, writes_);
  for (const TurnSpan& span : spans.writes) {
    visit(span, writes_);
    visit(span, reads_);
  }
}

TurnIndex::Id TurnIndex::LastRival(const TurnSpans& spans, Id before) const {
  Id last = 0;
  ForEachSearch(spans, [&](const TurnSpan& span, const Keys& keys) {
    auto first = keys.lower_bound({span.start, 0});
    while (first != keys.end() && first->first < span.end) {
      const auto later = keys.lower_bound({first->first, before});
      if (later != first) last = std::max(last, std::prev(later)->second);
      first = keys.upper_bound({first->first, UINT64_MAX});
    }
  });
  for (auto at = wide_.upper_bound(before); at != wide_.end(); ++at) {
    if (at->first < last) break;
    if (AreRivals(spans, *at->second)) return at->first;
  }
  return last;
}

absl::btree_set<TurnIndex::Id> TurnIndex::Rivals(const TurnSpans& spans) const {
  absl::btree_set<Id> rivals;
  ForEachSearch(spans, [&rivals](const TurnSpan& span, const Keys& keys) {
    auto at = keys.lower_bound({span.start, 0});
    for (; at != keys.end() && at->first < span.end; ++at) rivals.insert(at->second);
  });
  for (const auto& [id, other] : wide_) {
    if (AreRivals(spans, *other)) rivals.insert(id);
  }
  return rivals;
}

}  // namespace nokv::store
