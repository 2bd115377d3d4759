#include "percolator/client/watch/feed/change_merger.h"

#include "percolator/client/key_ranges.h"
#include "percolator/mvcc/watch_fault.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace nokv::client {
namespace {

size_t BufferedBytes(const ChangePosition& position, const KeyChange& change) {
  constexpr size_t kOverheadBytes = 64;
  return kOverheadBytes + position.key.size() + change.value.size() +
         (change.previous ? change.previous->bytes.size() : 0);
}

// Appends the parts of `range` to `inside` or `outside`.
void DivideRange(KeyRange range, const std::vector<KeyRange>& covered,
                 std::vector<KeyRange>& inside, std::vector<KeyRange>& outside) {
  auto next = std::partition_point(covered.begin(), covered.end(), [&](const KeyRange& other) {
    return !other.end.empty() && other.end <= range.start;
  });
  for (; next != covered.end() && (range.end.empty() || next->start < range.end); ++next) {
    if (range.start < next->start) {
      outside.push_back({std::exchange(range.start, next->start), next->start});
    }
    if (next->end.empty() || !IsInRange(range, next->end)) {
      return inside.push_back(std::move(range));
    }
    inside.push_back({std::exchange(range.start, next->end), next->end});
  }
  outside.push_back(std::move(range));
}

}  // namespace

ChangeMerger::ChangeMerger(std::vector<KeyRange> ranges, mvcc::Timestamp after,
                           size_t batch_bytes_max)
    : batch_bytes_max_(batch_bytes_max) {
  groups_.push_back({.ranges = std::move(ranges), .position = {.commit = after.bits()}});
}

void ChangeMerger::Cover(uint64_t store, const std::vector<KeyRange>& ranges) {
  for (Group& group : std::exchange(groups_, {})) {
    Group inside{.ranges = {}, .position = group.position, .stores = group.stores};
    inside.stores.insert(store);
    if (!Injected(mvcc::WatchFault::kProgressByRegion) || ranges.empty()) group.stores.erase(store);
    for (KeyRange& range : std::exchange(group.ranges, {})) {
      DivideRange(std::move(range), ranges, inside.ranges, group.ranges);
    }
    if (!inside.ranges.empty()) groups_.push_back(std::move(inside));
    if (!group.ranges.empty()) groups_.push_back(std::move(group));
  }
  JoinGroups();
}

void ChangeMerger::JoinGroups() {
  const auto is_before = [](const Group& a, const Group& b) {
    return std::tie(a.position, a.stores) < std::tie(b.position, b.stores);
  };
  std::sort(groups_.begin(), groups_.end(), is_before);
  for (size_t i = groups_.size() - 1; i > 0; --i) {
    if (is_before(groups_[i - 1], groups_[i])) continue;
    std::vector<KeyRange>& ranges = groups_[i - 1].ranges;
    std::move(groups_[i].ranges.begin(), groups_[i].ranges.end(), std::back_inserter(ranges));
    JoinRanges(ranges);
    groups_.erase(groups_.begin() + static_cast<ptrdiff_t>(i));
  }
}

void ChangeMerger::Add(uint64_t store, const ChangePosition& after, kv::v1::ChangesPage& page) {
  ChangePosition through{page.through().commit_ts(), page.through().start_ts(),
                         page.through().key()};
  if (through.start == 0) through.start = ChangePosition::kAfterAll;
  for (Group& group : groups_) {
    // A group that is behind the start of the page would get a gap.
    const bool continues = after <= group.position && group.position < through;
    if (!continues || !group.stores.contains(store)) continue;
    for (kv::v1::KeyChange& change : *page.mutable_changes()) {
      if (!IsInRanges(group.ranges, change.key())) continue;
      ChangePosition position{change.commit_ts(), change.start_ts(), change.key()};
      if (group.position < position) Keep(std::move(position), change);
    }
    group.position = through;
  }
  JoinGroups();
}

void ChangeMerger::Keep(ChangePosition position, kv::v1::KeyChange& change) {
  KeyChange kept{.is_delete = change.is_delete(),
                 .value = std::move(*change.mutable_value()),
                 .expiry_ms = change.expiry_ms()};
  if (change.has_previous()) {
    kept.previous = Value{.bytes = std::move(*change.mutable_previous()->mutable_value()),
                          .commit = mvcc::Timestamp(change.previous().commit_ts()),
                          .expiry_ms = change.previous().expiry_ms()};
  }
  size_bytes_ += BufferedBytes(position, kept);
  changes_.emplace_hint(changes_.end(), std::move(position), std::move(kept));
}

std::optional<ChangePosition> ChangeMerger::PositionOf(uint64_t store) const {
  for (const Group& group : groups_) {
    if (group.stores.contains(store)) return group.position;
  }
  return std::nullopt;
}

const ChangeMerger::Group* ChangeMerger::FindUncovered() const {
  for (const Group& group : groups_) {
    if (group.stores.empty()) return &group;
  }
  return nullptr;
}

uint64_t ChangeMerger::AwaitedAfter(const ChangePosition& position) const {
  const auto next = changes_.upper_bound({.commit = position.resolved()});
  return next == changes_.end() ? 0 : next->first.commit;
}

// Measures the first transaction, or as much of it as fills a batch. Empty if it must wait.
ChangeMerger::Part ChangeMerger::FirstPart(const ChangePosition& limit) const {
  if (changes_.empty()) return {};
  const auto transaction_of = [](const ChangePosition& at) {
    return std::pair(at.commit, at.start);
  };
  const auto first = transaction_of(changes_.begin()->first);
  Part part;
  for (const auto& [position, change] : changes_) {
    if (transaction_of(position) != first || limit < position) break;
    const size_t bytes = BufferedBytes(position, change);
    part.has_more = part.changes > 0 && part.bytes + bytes > batch_bytes_max_;
    if (part.has_more) return part;
    ++part.changes;
    part.bytes += bytes;
  }
  return first < transaction_of(limit) ? part : Part{};
}

WatchBatch ChangeMerger::TakeBatch(const ChangePosition& limit) {
  WatchBatch batch;
  for (size_t bytes = 0;;) {
    const Part part = FirstPart(limit);
    if (part.changes == 0 || (bytes > 0 && bytes + part.bytes > batch_bytes_max_)) break;
    bytes += part.bytes;
    size_bytes_ -= part.bytes;
    CommittedChanges& transaction = batch.transactions.emplace_back();
    transaction.commit = mvcc::Timestamp(changes_.begin()->first.commit);
    transaction.start = mvcc::Timestamp(changes_.begin()->first.start);
    transaction.has_more = part.has_more;
    transaction.changes.reserve(part.changes);
    while (transaction.changes.size() < part.changes) {
      auto node = changes_.extract(changes_.begin());
      node.mapped().key = std::move(node.key().key);
      transaction.changes.push_back(std::move(node.mapped()));
    }
  }
  const uint64_t taken = changes_.empty() ? UINT64_MAX : changes_.begin()->first.resolved();
  batch.resolved = mvcc::Timestamp(std::min(limit.resolved(), taken));
  if (Injected(mvcc::WatchFault::kProgressInsideTransaction) && !batch.transactions.empty()) {
    batch.resolved = std::max(batch.resolved, batch.transactions.back().commit);
  }
  return batch;
}

}  // namespace nokv::client
