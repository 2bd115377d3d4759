// The second half of a round: writes the log, sends messages and applies entries.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace nokv::store {
namespace {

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

// Takes the next Ready of each peer of this round. A peer's Readies must be written in order. So if
// one still waits for space in the log, the next one stays in the peer.
void Loop::TakeReadies() {
  for (Peer* const peer : touched_) {
    if (!peer->raft().status().ok()) return Fail(peer->raft().status());
    if (peer->is_held || !peer->raft().HasReady()) continue;
    raft::Ready ready = peer->TakeReady();
    if (!peer->raft().status().ok()) return Fail(peer->raft().status());
    Post(*peer, std::exchange(ready.messages_now, {}));
    if (Injected(Fault::kSendBeforeSync)) {
      Post(*peer, std::exchange(ready.messages_after_persist, {}));
    }
    applier_.Add(*peer, std::exchange(ready.committed, {}));
    taken_.push_back({peer, std::move(ready)});
  }
}

// Writes the Readies to the log. If the log was full for a while, there may be too many for one log
// write.
void Loop::WriteRound() {
  if (taken_.empty() || !failure_.ok()) return;
  // Send first, so that followers can write the entries at the same time as the leader's disk.
  SendAll();
  while (!taken_.empty()) {
    const auto end = taken_.begin() + static_cast<ptrdiff_t>(CountForOneWrite());
    std::vector<log_store::RegionReady> readies;
    for (auto taken = taken_.begin(); taken != end; ++taken) {
      if (taken->ready.has_write()) readies.push_back({taken->peer->region().id, &taken->ready});
    }
    log_store::WrittenRound written;
    if (!readies.empty()) {
      absl::StatusOr<log_store::WrittenRound> result = logs_->Write(readies);
      const bool is_full = absl::IsResourceExhausted(result.status());
      if (is_full || absl::IsUnavailable(result.status())) {
        shared_.is_log_full = is_full;
        return HoldBack();
      }
      if (!result.ok()) return Fail(result.status());
      written = *result;
      shared_.is_log_full = false;
      ++shared_.statistics.log_writes;
    }
    std::vector<Taken> done(std::make_move_iterator(taken_.begin()), std::make_move_iterator(end));
    taken_.erase(taken_.begin(), end);
    for (const Taken& taken : done) taken.peer->is_held = false;
    FinishWrite(written, std::move(done));
  }
}

size_t Loop::CountForOneWrite() const {
  uint64_t bytes = 0;
  for (size_t count = 0; count < taken_.size(); ++count) {
    for (const raft::Entry& entry : taken_[count].ready.entries) bytes += raft::SizeBytes(entry);
    if (count > 0 && bytes > shared_.options.log_write_bytes) return count;
  }
  return taken_.size();
}

// Called when the log accepts no writes. Peers with something to write are held back: they send
// nothing, and each round tries to write again. Because they are silent, stores with free space
// soon become the leaders of their regions. All other peers continue.
void Loop::HoldBack() {
  std::vector<Taken> others;
  for (Taken& taken : std::exchange(taken_, {})) {
    taken.peer->is_held = taken.ready.has_write();
    (taken.peer->is_held ? taken_ : others).push_back(std::move(taken));
  }
  if (!others.empty()) FinishWrite({}, std::move(others));
}

void Loop::FinishWrite(const log_store::WrittenRound& written, std::vector<Taken> readies) {
  Written round{.number = ++rounds_written_,
                .is_durable = !written.must_sync,
                .begun_nanos = dependencies_.clock.MonotonicNanos(),
                .readies = std::move(readies)};
  for (Taken& taken : round.readies) {
    shared_.statistics.entries += taken.ready.entries.size();
    for (const raft::Entry& entry : taken.ready.entries) round.bytes += raft::SizeBytes(entry);
    taken.ready.entries.clear();
  }
  if (round.is_durable && !written_.empty()) {
    // Otherwise each heartbeat would take memory for as long as the disk hangs.
    std::erase_if(round.readies,
                  [](const Taken& taken) { return taken.ready.messages_after_persist.empty(); });
    if (round.readies.empty()) return;
  }
  shared_.unsynced_bytes += round.bytes;
  written_.push_back(std::move(round));
  if (written.must_sync) {
    logs_->SyncTo(written.position,
                  [this, mailbox = mailbox_, number = rounds_written_](const absl::Status& status) {
                    mailbox->Post([this, number, status] { TakeSynced(number, status); });
                  });
  }
  CompleteRounds();
}

void Loop::TakeSynced(uint64_t number, const absl::Status& status) {
  if (!status.ok()) return Fail(status);
  for (Written& round : written_) {
    if (round.number > number || round.is_durable) continue;
    round.is_durable = true;
    shared_.disk_pace.NoteSync(MillisSince(round.begun_nanos));
    shared_.statistics.log_latencies.Add(shared_.now_nanos -
                                         std::min(round.begun_nanos, shared_.now_nanos));
  }
  CompleteRounds();
}

void Loop::CompleteRounds() {
  while (!written_.empty() && written_.front().is_durable) {
    Written round = std::move(written_.front());
    written_.pop_front();
    shared_.unsynced_bytes -= round.bytes;
    for (Taken& taken : round.readies) {
      Touch(*taken.peer);
      Post(*taken.peer, std::move(taken.ready.messages_after_persist));
      taken.peer->raft().Persisted(taken.ready.number);
    }
  }
}

// Applies entries. Then answers commands whose entries are applied, and reads that are confirmed.
void Loop::Apply() {
  if (!failure_.ok()) return;
  std::vector<Peer*> applied;
  const uint64_t begun_nanos = dependencies_.clock.MonotonicNanos();
  if (const absl::Status status = applier_.Run(applied); !status.ok()) return Fail(status);
  KeepRowsToCompare();
  if (!applied.empty()) {
    shared_.statistics.apply_latencies.Add(dependencies_.clock.MonotonicNanos() - begun_nanos);
  }
  for (Peer* const peer : applied) Touch(*peer);
  if (!applied.empty()) CollectGarbage();
  shared_.budget.Begin();
  for (size_t i = 0; i < touched_.size(); ++i) touched_[i]->Settle();
  CompactLogs();
}

void Loop::CompactLogs() {
  for (Peer* const peer : touched_) {
    if (peer->compact_index() == 0) continue;
    const RegionId region = peer->region().id;
    const raft::Index index = std::min(peer->compact_index(), peer->raft().applied());
    if (index < logs_->Find(region)->first_index()) continue;
    const absl::Status status = logs_->Compact(region, index);
    if (!status.ok() && !IsShortage(status)) return Fail(status);
    ++shared_.statistics.compactions;
  }
}

// If the log exceeds its limit, makes the regions in `must_compact` truncate their logs, because
// their entries keep its oldest part from being freed. Also sets the log size at which leaders
// truncate the log of a region. This size is a share of the limit, so that the logs of all regions
// together stay well below the limit while every store is up.
void Loop::CompactUnderPressure() {
  const GroupPressure pressure = dependencies_.db.groups().Pressure();
  const uint64_t share = pressure.held_bytes_max / 4 / std::max<size_t>(peers_.size(), 1);
  shared_.region_log_bytes = std::min(shared_.options.log_bytes, std::max(share, kRegionLogBytes));
  for (size_t i = 0; i < pressure.must_compact.size(); ++i) {
    Peer* const peer = FindPeer(pressure.must_compact[i]);
    if (peer == nullptr) continue;
    peer->TruncateAlone(pressure.compact_to[i], pressure.held_bytes / 4 > pressure.held_bytes_max);
    Touch(*peer);
  }
}

// Finds the regions for which a store lacks log entries that the others have already truncated.
// That store needs a copy of the region.
void Loop::FindLeftBehind() {
  const auto before = std::exchange(left_behind_, {});
  const StoreId self = shared_.ident.store_id;
  for (const auto& [region, peer] : peers_) {
    const raft::Raft& raft = peer->raft();
    const bool is_left_behind = raft.needs_snapshot() || peer->is_frozen();
    if (is_left_behind && !peer->is_quarantined()) left_behind_[self].push_back(region);
    for (const raft::Progress& member : raft.progress()) {
      const nokv::Peer* const place = peer->region().FindPeer(member.id);
      if (place != nullptr && raft.NeedsSnapshot(member) && !peer->IsInQuarantine(member.id)) {
        left_behind_[place->store].push_back(region);
      }
    }
  }
  if (!left_behind_.contains(self)) shared_.alarms.Clear({.kind = AlarmTopic::Kind::kLeftBehind});
  for (const auto& entry : left_behind_) {
    const auto& store = entry.first;  // clang 14 can't capture structured bindings.
    const auto& regions = entry.second;
    const AlarmTopic topic = store == self
                                 ? AlarmTopic{.kind = AlarmTopic::Kind::kLeftBehind}
                                 : AlarmTopic{.kind = AlarmTopic::Kind::kLeftOther, .store = store};
    const auto said = before.find(store);
    if (said != before.end() && said->second != regions) shared_.alarms.Clear(topic);
    shared_.alarms.Raise(topic, shared_.now_nanos, [&] {
      std::string text = fmt::format(
          "store {} was away for too long to catch up from the log in {}, and copies "
          "the data from other stores",
          store, RegionsText(regions));
      if (store != self) return text;
      text += ". Keep the other stores running until it is ready";
      if (shared_.cluster_version < kRegionCopiesVersion) {
        text += fmt::format(
            ". This begins at cluster version {}: start all stores, and upgrade those with an "
            "older program",
            kRegionCopiesVersion);
      } else if (!copier_.failure().empty()) {
        text += fmt::format(". The last attempt failed: {}", copier_.failure());
      }
      return text;
    });
  }
}

void Loop::Post(const Peer& peer, std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) {
    const StoreId store = peer.StoreOf(message.to);
    if (store == 0) continue;
    outbox_[store].push_back({.region = peer.region().id,
                              .epoch = peer.region().epoch,
                              .region_hash = peer.region_hash(),
                              .message = std::move(message)});
  }
}

void Loop::SendAll() {
  for (auto& [store, envelopes] : std::exchange(outbox_, {})) {
    dependencies_.send(store, std::move(envelopes));
  }
}

}  // namespace nokv::store
