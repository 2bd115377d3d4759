#include "raftstore/store/periodic_tasks.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <string>

namespace nokv::store {
namespace {

constexpr uint64_t kOftenNanos = 100'000'000;
constexpr uint64_t kSeldomNanos = 1'000'000'000;
constexpr uint64_t kSecondsToFlush = 10;

// Lower limit for a region's share of the log in CompactUnderPressure().
constexpr uint64_t kRegionLogBytes = 1 << 20;
constexpr size_t kRegionsShownMax = 20;

// "region 7", or "regions 7, 9 and 11 more".
std::string RegionsText(const std::vector<RegionId>& regions) {
  const size_t shown = std::min(regions.size(), kRegionsShownMax);
  std::string text = fmt::format("region{} {}", regions.size() == 1 ? "" : "s",
                                 fmt::join(regions.data(), regions.data() + shown, ", "));
  if (shown < regions.size()) text += fmt::format(" and {} more", regions.size() - shown);
  return text;
}

}  // namespace

void PeriodicTasks::Run() {
  if (shared_.now_nanos < due_nanos_) return;
  due_nanos_ = shared_.now_nanos + kOftenNanos;
  peers_.ExpireCommands();
  others_.every_100_ms();
  if (shared_.now_nanos - second_began_nanos_ < kSeldomNanos) return;
  second_began_nanos_ = shared_.now_nanos;
  others_.every_second();
  RunEverySecond();
}

void PeriodicTasks::RunEverySecond() {
  CompactUnderPressure();
  for (Peer* const peer : peers_.In(WorkList::kLongLog)) {
    if (peer->CutQuietLog()) peers_.Touch(*peer);
  }
  for (Peer* const peer : peers_.In(WorkList::kMemberNews)) {
    if (peer->WatchPeers()) peers_.Touch(*peer);
  }
  for (Peer* const peer : peers_.In(WorkList::kLoad)) {
    peer->load.Age(shared_.now_nanos);
    if (!peer->load.HasNews() || !peer->raft().is_leader()) continue;
    peer->ReportSoon();
    peers_.Touch(*peer);
  }
  FindLeftBehind();
  if (++seconds_ % kSecondsToFlush == 0 || shared_.is_disk_full()) {
    shared_.db.groups().FlushIfQuiet();
  }
}

// New limits concern all leaders that are awake. Later replies repeat the proposals that have
// failed.
void PeriodicTasks::RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts) {
  if (shared_.cluster_version < kTransactionsVersion) return;
  const bool are_new = limit_ts != shared_.gc_limit_ts || delete_ts != shared_.gc_delete_ts;
  shared_.gc_limit_ts = limit_ts;
  shared_.gc_delete_ts = delete_ts;
  for (Peer* const peer : peers_.In(are_new ? WorkList::kLeadingAwake : WorkList::kGcLimits)) {
    peer->ProposeGcLimits();
    peers_.Touch(*peer);
  }
}

// If the log exceeds its limit, makes the regions in `must_compact` truncate their logs, because
// their entries keep its oldest part from being freed. Also sets the log size at which leaders
// truncate the log of a region. This size is a share of the limit, so that the logs of all regions
// together stay well below the limit while every store is up.
void PeriodicTasks::CompactUnderPressure() {
  const GroupPressure pressure = shared_.db.groups().Pressure();
  const uint64_t share = pressure.held_bytes_max / 4 / std::max<size_t>(peers_.all().size(), 1);
  shared_.region_log_bytes = std::min(shared_.options.log_bytes, std::max(share, kRegionLogBytes));
  for (size_t i = 0; i < pressure.must_compact.size(); ++i) {
    Peer* const peer = peers_.Find(pressure.must_compact[i]);
    if (peer == nullptr) continue;
    peer->TruncateAlone(pressure.compact_to[i], pressure.held_bytes / 4 > pressure.held_bytes_max);
    peers_.Visit(*peer);
  }
}

// Finds the regions for which a store lacks log entries that the others have already truncated.
// That store needs a copy of the region.
void PeriodicTasks::FindLeftBehind() {
  const auto before = std::exchange(left_behind_, {});
  const StoreId self = shared_.ident.store_id;
  for (const Peer* const peer : peers_.In(WorkList::kNeedsCopy)) {
    if (!peer->is_quarantined()) left_behind_[self].push_back(peer->region().id);
  }
  for (const Peer* const peer : peers_.In(WorkList::kLeftOthers)) {
    for (const raft::Progress& member : peer->raft().progress()) {
      const nokv::Peer* const place = peer->region().FindPeer(member.id);
      if (place == nullptr || peer->IsInQuarantine(member.id)) continue;
      if (peer->raft().NeedsSnapshot(member)) {
        left_behind_[place->store].push_back(peer->region().id);
      }
    }
  }
  if (!left_behind_.contains(self)) shared_.alarms.Clear({.kind = AlarmTopic::Kind::kLeftBehind});
  for (const auto& [store, regions] : left_behind_) {
    const auto said = before.find(store);
    RaiseLeftBehind(store, regions, said != before.end() && said->second != regions);
  }
}

void PeriodicTasks::RaiseLeftBehind(StoreId store, const std::vector<RegionId>& regions,
                                    bool has_changed) {
  const bool is_self = store == shared_.ident.store_id;
  const AlarmTopic topic = is_self
                               ? AlarmTopic{.kind = AlarmTopic::Kind::kLeftBehind}
                               : AlarmTopic{.kind = AlarmTopic::Kind::kLeftOther, .store = store};
  if (has_changed) shared_.alarms.Clear(topic);
  shared_.alarms.Raise(topic, shared_.now_nanos, [&] {
    std::string text = fmt::format(
        "store {} was away for too long to catch up from the log in {}, and copies "
        "the data from other stores",
        store, RegionsText(regions));
    if (!is_self) return text;
    text += ". Keep the other stores running until it is ready";
    if (shared_.cluster_version < kRegionCopiesVersion) {
      text += fmt::format(
          ". This begins at cluster version {}: start all stores, and upgrade those with an "
          "older program",
          kRegionCopiesVersion);
    } else if (!shared_.copy_failure.empty()) {
      text += fmt::format(". The last attempt failed: {}", shared_.copy_failure);
    }
    return text;
  });
}

}  // namespace nokv::store
