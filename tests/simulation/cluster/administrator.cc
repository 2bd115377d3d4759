#include "tests/simulation/cluster/administrator.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::simulation {
namespace {

using pd::v1::STORE_INTENT_DRAINING;
using pd::v1::STORE_INTENT_SERVING;
using pd::v1::STORE_INTENT_TOMBSTONE;

constexpr uint64_t kMachinesMax = 7;
constexpr absl::Duration kPauseMax = absl::Seconds(2);  // Between two calls to PD.
constexpr uint64_t kAnswersUntilHelp = 20;
constexpr uint64_t kFirstTwinMachine = 50;
constexpr size_t kTwinsMax = 8;
constexpr absl::Duration kTwinTime = absl::Seconds(10);

}  // namespace

void Turnover::Add(const Turnover& other) {
  disks_lost += other.disks_lost;
  disks_restored += other.disks_restored;
  refusals += other.refusals;
  twins += other.twins;
  stores_added += other.stores_added;
  stores_removed += other.stores_removed;
}

std::string ToString(const Turnover& turnover) {
  return fmt::format(
      "{} disks lost, {} restored from old copies, {} refused starts, {} twins, {} stores added, "
      "{} removed",
      turnover.disks_lost, turnover.disks_restored, turnover.refusals, turnover.twins,
      turnover.stores_added, turnover.stores_removed);
}

Administrator::Administrator(Cluster& cluster)
    : cluster_(cluster), pd_(cluster.world().calls, cluster.world().services, kAdministratorHost) {
  cluster.set_on_refusal([this](uint64_t store) { TakeRefusal(store); });
}

uint64_t Administrator::AnyMember(const std::function<bool(const StoreHost&)>& is_suitable) {
  std::vector<uint64_t> suitable;
  for (uint64_t number = 1; number <= cluster_.stores(); ++number) {
    const StoreHost& store = cluster_.store(number);
    const bool is_member = store.standing() == Standing::kMember && store.is_known();
    if (is_member && !removals_.contains(store.id()) && is_suitable(store)) {
      suitable.push_back(number);
    }
  }
  return suitable.empty() ? 0 : suitable[random().Uniform(suitable.size())];
}

void Administrator::AddStore() {
  for (uint64_t number = 1; number <= cluster_.stores(); ++number) {
    if (!cluster_.is_turned_off(number)) continue;
    ++turnover_.stores_added;
    return cluster_.RenewStore(number);
  }
  if (cluster_.stores() == kMachinesMax) return;
  ++turnover_.stores_added;
  cluster_.AddStore();
}

void Administrator::RemoveStore() {
  const uint64_t number = AnyMember([](const StoreHost&) { return true; });
  if (number != 0) BeginRemoval(cluster_.store(number).id(), {});
}

void Administrator::CopyDisk() {
  const uint64_t number =
      AnyMember([](const StoreHost& store) { return store.is_up() && !store.has_outdated_copy(); });
  if (number != 0) cluster_.store(number).CopyDisk();
}

// The machine starts with its old store ID, until PD refuses it. Or the administrator knows that
// this is of no use, and starts a store with a new ID at once.
void Administrator::LoseDisk() {
  const bool is_one_lost = std::any_of(removals_.begin(), removals_.end(),
                                       [](const auto& entry) { return entry.second.is_lost; });
  if (is_one_lost) return;
  uint64_t number = AnyMember([](const StoreHost& store) { return store.has_outdated_copy(); });
  const bool is_restored = number != 0 && !random().OneIn(3);
  if (!is_restored) number = AnyMember([](const StoreHost&) { return true; });
  if (number == 0) return;
  StoreHost& store = cluster_.store(number);
  const bool is_decommissioned = random().OneIn(2);
  BeginRemoval(store.id(),
               {.is_lost = true,
                .is_decommissioned = is_decommissioned,
                .next = is_decommissioned ? STORE_INTENT_DRAINING : STORE_INTENT_TOMBSTONE});
  cluster_.KillStore(number, Death::kPowerCut, cluster_.world().queue.Between({}, kPauseMax));
  if (is_restored) {
    ++turnover_.disks_restored;
    store.RestoreDisk();
  } else {
    ++turnover_.disks_lost;
    store.LoseDisk();
    if (random().OneIn(3)) RenewLater(number);
  }
}

void Administrator::StartTwin() {
  if (twins_.size() == kTwinsMax || (!twins_.empty() && twins_.back()->is_up())) return;
  const uint64_t number = AnyMember([](const StoreHost& store) { return store.is_settled(); });
  if (number == 0) return;
  const HostId twin = StartTwinOf(cluster_.store(number), Standing::kTwin);
  if (random().OneIn(2)) CutFromPd(twin);
}

HostId Administrator::StartTwinOf(StoreHost& store, Standing standing) {
  ++turnover_.twins;
  twins_.push_back(store.NewTwin(kFirstTwinMachine + twins_.size(), standing));
  StoreHost* const twin = twins_.back().get();
  twin->Start(cluster_.pd().cluster_id());
  cluster_.world().queue.After(kWorld, kTwinTime, [twin] {
    if (twin->is_up()) twin->Stop(Death::kProcess);
  });
  return StoreHostId(twin->number());
}

void Administrator::CutFromPd(HostId host) {
  SimNetwork& network = cluster_.world().network;
  for (uint64_t pd = 1; pd <= cluster_.pds(); ++pd) network.Cut(host, PdHostId(pd));
  cluster_.world().queue.After(kWorld, kTwinTime, [&network] { network.Heal(); });
}

void Administrator::UseYoungCopy() {
  // Store 1 has replicas, so the others hear from it.
  StoreHost& store = cluster_.store(1);
  if (!store.is_settled() || std::exchange(has_used_young_copy_, true)) return;
  EventQueue& queue = cluster_.world().queue;
  switch (cluster_.options().seed % 3) {
    case 0:  // The copy must not replace a store that only PD doesn't hear.
      CutFromPd(StoreHostId(1));
      StartTwinOf(store, Standing::kOutdated);
      return;
    case 1:  // Nobody hears the store, so the copy takes its place until it is back.
      queue.Pause(StoreHostId(1), queue.Between(kTwinTime / 2, kTwinTime * 2));
      store.set_standing(Standing::kDoubtful);
      StartTwinOf(store, Standing::kDoubtful);
      return;
    default:
      store.CopyDisk();
      queue.After(kWorld, queue.Between({}, kPauseMax), [this, &store] {
        ++turnover_.disks_restored;
        cluster_.KillStore(1, Death::kPowerCut, kPauseMax);
        store.RestoreDisk();
        store.set_standing(Standing::kDoubtful);
        if (random().OneIn(2)) CutFromPd(StoreHostId(1));
      });
  }
}

// PD has refused the store. The administrator tries the same disk once more, or gives it up.
void Administrator::TakeRefusal(uint64_t number) {
  if (StoreHost& store = cluster_.store(number); store.standing() == Standing::kDoubtful) {
    store.set_standing(Standing::kOutdated);
    BeginRemoval(store.id(), {.is_lost = true});
  }
  if (cluster_.store(number).standing() == Standing::kBroken) {
    ++turnover_.disks_lost;
    BeginRemoval(cluster_.store(number).id(), {.is_lost = true});
    return cluster_.RenewStore(number);
  }
  if (cluster_.store(number).standing() != Standing::kOutdated) return;
  ++turnover_.refusals;
  if (random().OneIn(3)) {
    cluster_.StartStoreLater(number, cluster_.world().queue.Between({}, kPauseMax));
  } else {
    RenewLater(number);
  }
}

void Administrator::RenewLater(uint64_t number) {
  cluster_.world().queue.After(kWorld, cluster_.world().queue.Between({}, kPauseMax),
                               [this, number, id = cluster_.store(number).id()] {
                                 if (cluster_.store(number).id() == id) cluster_.RenewStore(number);
                               });
}

void Administrator::BeginRemoval(StoreId id, const Removal& removal) {
  removals_[id] = removal;
  AskLater(id);
}

void Administrator::AskLater(StoreId id) {
  cluster_.world().queue.After(kWorld, cluster_.world().queue.Between({}, kPauseMax),
                               [this, id] { Ask(id); });
}

void Administrator::Ask(StoreId id) {
  Removal& removal = removals_.at(id);
  if (removal.next == STORE_INTENT_TOMBSTONE) {
    removal.may_be_forgotten = true;
    const uint64_t number = cluster_.NumberOf(id);
    if (!removal.is_lost && number != 0) cluster_.store(number).set_standing(Standing::kLeaving);
  }
  pd::v1::SetStoreIntentRequest request;
  request.set_cluster_id(cluster_.pd().cluster_id());
  request.set_store_id(id);
  request.set_intent(removal.next);
  pd_.SetStoreIntent(std::move(request),
                     [this, id](const auto& reply) { TakeAnswer(id, reply.status()); });
}

void Administrator::TakeAnswer(StoreId id, const absl::Status& status) {
  Removal& removal = removals_.at(id);
  ++removal.answers;
  if (status.ok() && removal.next == STORE_INTENT_TOMBSTONE) return EndRemoval(id);
  if (status.ok() && removal.next == STORE_INTENT_SERVING) {
    removals_.erase(id);
    return;
  }
  if (removal.next == STORE_INTENT_DRAINING) {
    TakeAnswerToDrain(removal, status);
  } else if (absl::IsFailedPrecondition(status) && removal.is_decommissioned) {
    // The store still has replicas. Or a late call has ended the drain, so drain it again.
    removal.next = STORE_INTENT_DRAINING;
  }
  // PD accepts a drain although another store is lost, as long as it has not noticed the loss. Then
  // it may find no place for the replicas until there is another store.
  if (removal.answers % kAnswersUntilHelp == 0) AddStore();
  AskLater(id);
}

// The administrator keeps a few stores after all. But a repeated call may arrive late, and drain
// the store again, so this happens only after a single call.
void Administrator::TakeAnswerToDrain(Removal& removal, const absl::Status& status) {
  const bool is_refused = absl::IsFailedPrecondition(status);
  if (!status.ok() && !is_refused) return;  // Repeat the call.
  const bool may_stay = !removal.is_lost && !removal.may_be_forgotten;
  if (is_refused) AddStore();  // The other stores can't hold the replicas.
  const bool stays = may_stay && (is_refused || (removal.answers == 1 && random().OneIn(4)));
  removal.next = stays ? STORE_INTENT_SERVING : STORE_INTENT_TOMBSTONE;
}

void Administrator::EndRemoval(StoreId id) {
  const bool is_lost = removals_.at(id).is_lost;
  removals_.erase(id);
  ++turnover_.stores_removed;
  const uint64_t number = cluster_.NumberOf(id);
  if (is_lost || number == 0) return;  // Its machine gets a new store anyway.
  random().OneIn(2) ? cluster_.TurnOffStore(number) : cluster_.RenewStore(number);
}

std::string Administrator::WhatIsMissing() const {
  if (!twins_.empty() && twins_.back()->is_up()) return "the end of a twin";
  if (!removals_.empty()) {
    return fmt::format("the removal of store {}", removals_.begin()->first);
  }
  for (uint64_t number = 1; number <= cluster_.stores(); ++number) {
    if (cluster_.store(number).standing() == Standing::kOutdated) {
      return fmt::format("a new store in the place of store {}", cluster_.store(number).id());
    }
  }
  return {};
}

}  // namespace nokv::simulation
