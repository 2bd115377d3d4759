#include "raftstore/store/changes/watcher_table.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kWatcherUnusedNanos = 3'000'000'000;

}  // namespace

WatcherTable::WatcherTable(const StoreOptions& options)
    : room_(options.watchers_max, options.watcher_bytes_max),
      coverage_room_(options.watchers_max, options.watcher_bytes_max / 2) {}

Watcher* WatcherTable::Find(uint64_t id) {
  const auto found = watchers_.find(id);
  return found == watchers_.end() ? nullptr : &found->second;
}

Watcher* WatcherTable::Enter(const kv::v1::ChangesRequest& request, uint64_t newest_ts) {
  const uint64_t id = request.watcher_id();
  Watcher* watcher = Find(id);
  WatchedKeys keys(SpansOf(request));
  if (watcher == nullptr || watcher->keys.spans != keys.spans) {
    Erase(id);
    const uint64_t bytes = keys.memory_bytes;
    if (!room_.Enter(bytes)) return nullptr;
    watcher = &watchers_.emplace(id, Watcher{std::move(keys), Ticket(room_, bytes)}).first->second;
    for (const RowRange& rows : watcher->keys.rows.ranges()) tree_.Insert(rows.start, rows.end, id);
  }
  const uint64_t passed_ts = PassedTsOf(PositionOf(request.after()));
  if (passed_ts < watcher->since_ts) {
    watcher->first_ts = 0;
    watcher->last_ts = std::max(watcher->last_ts, std::min(watcher->since_ts, newest_ts));
  }
  watcher->since_ts = passed_ts;
  if (watcher->last_ts <= passed_ts) watcher->first_ts = UINT64_MAX;
  return watcher;
}

void WatcherTable::Erase(uint64_t id) {
  const Watcher* const watcher = Find(id);
  if (watcher == nullptr) return;
  for (const RowRange& rows : watcher->keys.rows.ranges()) tree_.Erase(rows.start, id);
  watchers_.erase(id);
}

void WatcherTable::NoteChange(std::string_view reference, WatcherQueue* due) {
  const uint64_t commit_ts = CommitTsOf(reference);
  tree_.Find(PrefixOf(reference), [&](uint64_t id) {
    Watcher& watcher = watchers_.at(id);
    if (commit_ts <= watcher.since_ts) return;
    watcher.first_ts = std::min(watcher.first_ts, commit_ts);
    watcher.last_ts = std::max(watcher.last_ts, commit_ts);
    if (due != nullptr && watcher.call.has_value()) due->Push(id);
  });
}

std::shared_ptr<const WatchedKeys> WatcherTable::Covered(Watcher& watcher,
                                                         const Resolver& resolver) {
  if (watcher.coverage_version == resolver.coverage_version() && watcher.covered != nullptr) {
    return watcher.covered;
  }
  std::shared_ptr<const WatchedKeys> covered = CoveredKeys(watcher.keys, resolver);
  const bool has_room = coverage_room_.Enter(covered->memory_bytes);
  watcher.coverage_version = resolver.coverage_version();
  watcher.covered = has_room ? covered : nullptr;
  watcher.covered_ticket = has_room ? Ticket(coverage_room_, covered->memory_bytes) : Ticket();
  return covered;
}

void WatcherTable::Sweep(uint64_t now_nanos, const Resolver& resolver, WatcherQueue& due) {
  for (auto next = watchers_.begin(); next != watchers_.end();) {
    auto& [id, watcher] = *next++;
    if (!watcher.call.has_value()) {
      if (now_nanos - watcher.used_nanos >= kWatcherUnusedNanos) Erase(id);
    } else if (now_nanos >= watcher.call->pending->deadline_nanos ||
               watcher.coverage_version != resolver.coverage_version()) {
      due.Push(id);
    }
  }
}

}  // namespace nokv::store
