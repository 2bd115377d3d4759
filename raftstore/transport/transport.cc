#include "raftstore/transport/transport.h"

#include <algorithm>
#include <utility>

namespace nokv::transport {

absl::StatusOr<std::unique_ptr<Transport>> Transport::Create(const Identity& self,
                                                             const TransportOptions& options,
                                                             const Dependencies& dependencies) {
  RETURN_IF_ERROR(Validate(options));
  if (self.cluster == 0 || self.store == 0 || self.incarnation == 0) {
    return InvalidArgumentError("cluster {}, store {}, incarnation {}: none may be 0", self.cluster,
                                self.store, self.incarnation);
  }
  return std::unique_ptr<Transport>(new Transport(self, options, dependencies));
}

Transport::Transport(const Identity& self, const TransportOptions& options,
                     const Dependencies& dependencies)
    : self_(self),
      options_(options),
      dependencies_(dependencies),
      receiver_(std::make_shared<Receiver>(
          self, options, dependencies,
          [senders = senders_](StoreId from) { senders->NoteAlive(from); })) {}

void Transport::Senders::NoteAlive(StoreId store) {
  Lanes lanes;
  {
    MutexLock lock(mutex);
    const auto found = stores.find(store);
    if (found == stores.end()) return;
    lanes = found->second;
  }
  for (const auto& lane : lanes) lane->NoteAlive();
}

Transport::~Transport() { Close(); }

void Transport::Send(StoreId to, std::vector<Envelope> envelopes) {
  if (envelopes.empty()) return;
  const Lanes lanes = LanesTo(to);
  if (lanes[0] == nullptr) return;  // The transport is closed.
  std::array<std::vector<Envelope>, kLanes> by_lane;
  for (Envelope& envelope : envelopes) {
    const auto lane = static_cast<size_t>(LaneOf(envelope.message));
    by_lane[lane].push_back(std::move(envelope));
  }
  for (size_t lane = 0; lane < kLanes; ++lane) {
    if (!by_lane[lane].empty()) lanes[lane]->Send(std::move(by_lane[lane]));
  }
}

void Transport::Tick() {
  receiver_->Tick();
  for (const auto& lane : AllLanes()) lane->Tick();
}

void Transport::Forget(StoreId store) {
  Lanes gone;
  {
    MutexLock lock(senders_->mutex);
    const auto found = senders_->stores.find(store);
    if (found != senders_->stores.end()) {
      gone = found->second;
      senders_->stores.erase(found);
    }
  }
  for (const auto& lane : gone) {
    if (lane == nullptr) continue;
    const uint64_t sequence = lane->Close();
    MutexLock lock(senders_->mutex);
    senders_->forgotten_sequence = std::max(senders_->forgotten_sequence, sequence);
  }
  receiver_->Forget(store);
}

void Transport::Close() {
  {
    MutexLock lock(senders_->mutex);
    senders_->is_closed = true;
  }
  for (const auto& lane : AllLanes()) lane->Close();
  receiver_->Close();
}

std::vector<LaneStatus> Transport::lanes() {
  std::vector<LaneStatus> all;
  for (const auto& lane : AllLanes()) all.push_back(lane->status());
  return all;
}

Transport::Lanes Transport::LanesTo(StoreId store) {
  MutexLock lock(senders_->mutex);
  if (senders_->is_closed) return {};
  Lanes& lanes = senders_->stores[store];
  for (size_t lane = 0; lane < kLanes; ++lane) {
    if (lanes[lane] != nullptr) continue;
    const LaneSender::Route route{.to = store,
                                  .lane = static_cast<Lane>(lane),
                                  .sequence = senders_->forgotten_sequence,
                                  .seed = dependencies_.random.Next()};
    lanes[lane] = std::make_shared<LaneSender>(self_, route, options_, dependencies_);
  }
  return lanes;
}

std::vector<std::shared_ptr<LaneSender>> Transport::AllLanes() {
  MutexLock lock(senders_->mutex);
  std::vector<std::shared_ptr<LaneSender>> all;
  for (const auto& [store, lanes] : senders_->stores)
    all.insert(all.end(), lanes.begin(), lanes.end());
  return all;
}

}  // namespace nokv::transport
