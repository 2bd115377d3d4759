#include "engine/db/state/gaps.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

uint64_t MemoryOf(const Gap& gap) { return 2 * (sizeof(Gap) + gap.end.size()) + gap.start.size(); }

}  // namespace

const Gap* Gaps::Find(std::string_view key) const {
  const auto found = by_end_.upper_bound(key);
  return found != by_end_.end() && found->second.start <= key ? &found->second : nullptr;
}

void Gaps::Insert(Gap gap) {
  if (gap.start >= gap.end) return;
  used_bytes_ += MemoryOf(gap);
  std::string end = gap.end;
  by_end_.emplace(std::move(end), std::move(gap));
}

void Gaps::Erase(const std::string& start, const std::string& end) {
  auto next = by_end_.upper_bound(start);
  while (next != by_end_.end() && next->second.start < end) {
    const Gap old = std::move(next->second);
    next = by_end_.erase(next);
    used_bytes_ -= MemoryOf(old);
    Insert({old.start, start, old.since, old.since_ms});
    Insert({end, old.end, old.since, old.since_ms});
  }
}

void Gaps::Exclude(std::string_view key) {
  if (Find(key) != nullptr) Erase(std::string(key), std::string(key) + '\0');
}

std::optional<Gap> Gaps::Pass(const DeadRun& run, Clock& clock) {
  std::optional<Gap> known;
  const Gap* const found = Find(run.last);
  if (found != nullptr && found->since <= run.bound && found->since_ms <= clock.WallMillis()) {
    known = *found;
  }
  if (!run.is_worth_keeping()) return known;
  Gap gap{.start = std::string(std::min(run.first, run.last)),
          .end = std::string(std::max(run.first, run.last)) + '\0',
          .since = run.bound,
          .since_ms = clock.WallMillis()};
  if (known.has_value()) {
    gap.start = std::min(gap.start, known->start);
    gap.end = std::max(gap.end, known->end);
  }
  Erase(gap.start, gap.end);
  Insert(std::move(gap));
  return known;
}

void SharedGaps::CatchUp(const RecentChanges& changes) {
  const bool is_complete = changes.VisitAfter(excluded_, [this](const RecentChanges::Entry& entry) {
    excluded_ = std::max(excluded_, entry.sequence);
    const auto family = families_.find(entry.memtable);
    if (family == families_.end() || used_bytes_ > kBytesMax) return;
    used_bytes_ -= family->second.used_bytes();
    family->second.Exclude(entry.node->key());
    used_bytes_ += family->second.used_bytes();
  });
  if (is_complete && used_bytes_ <= kBytesMax) return;
  families_.clear();
  excluded_ = kSequenceMax;
  used_bytes_ = 0;
}

std::optional<Gap> SharedGaps::Pass(const lsm::MemTable* memtable, const DeadRun& run,
                                    const RecentChanges& changes, Clock& clock) {
  if (is_busy_.exchange(true, std::memory_order_acquire)) return std::nullopt;
  CatchUp(changes);
  Gaps& gaps = families_[memtable];
  used_bytes_ -= gaps.used_bytes();
  std::optional<Gap> known = gaps.Pass(run, clock);
  used_bytes_ += gaps.used_bytes();
  // The scan has not seen the writes above its bound.
  if (run.is_worth_keeping()) excluded_ = std::min(excluded_, run.bound);
  is_busy_.store(false, std::memory_order_release);
  return known;
}

}  // namespace nokv
