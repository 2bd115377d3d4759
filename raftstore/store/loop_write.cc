// The second half of a round: writes the log, sends messages and applies entries.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace nokv::store {

// Takes the next Ready of each peer of this round. A peer's Readies must be written in order. So if
// one still waits for space in the log, the next one stays in the peer.
void Loop::TakeReadies() {
  for (Peer* const peer : peers_.touched()) {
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
  if (!failure_.ok()) return;
  if (taken_.empty()) shared_.is_log_full = false;  // The peers that waited have left the store.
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
      peers_.Visit(*taken.peer);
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
  for (Peer* const peer : applied) peers_.Touch(*peer);
  TakeAbsorption();  // `applied` may name the peer that this destroys.
  if (!applied.empty()) CollectGarbage();
  shared_.budget.Begin();
  for (Peer* const peer : peers_.touched()) peer->reads().Settle();
  shared_.readers->EndRound();
  CompactLogs();
}

void Loop::CompactLogs() {
  for (Peer* const peer : peers_.touched()) {
    if (peer->compact_index() == 0) continue;
    const RegionId region = peer->region().id;
    const raft::Index index = std::min(peer->compact_index(), peer->raft().applied());
    if (index < logs_->Find(region)->first_index()) continue;
    const absl::Status status = logs_->Compact(region, index);
    if (!status.ok() && !IsShortage(status)) return Fail(status);
    ++shared_.statistics.compactions;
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
    for (transport::Envelope& envelope : envelopes) envelope.restore_id = shared_.fence.id();
    dependencies_.send(store, std::move(envelopes));
  }
}

}  // namespace nokv::store
