#include "raftstore/store/lost_stores.h"

namespace nokv::store {

void LostStores::NoteLost(StoreId store) {
  if (!shared_.lost_stores.insert(store).second) return;
  for (const auto& [region, peer] : peers_.all()) {
    if (peer->StoreOf(peer->AwaitedPeer()) != store) continue;
    if (peer->is_asleep()) {
      hibernation_.Disturb(*peer);
    } else {
      waiting_.insert(region);
    }
  }
}

void LostStores::Run() {
  for (size_t i = 0; i < kTouchedPerRoundMax && !waiting_.empty(); ++i) {
    Peer* const peer = peers_.Find(waiting_.extract(waiting_.begin()).value());
    if (peer != nullptr) peers_.Touch(*peer);
  }
}

}  // namespace nokv::store
