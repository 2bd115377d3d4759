#include "tests/simulation/cluster/nemesis.h"

#include <array>
#include <utility>
#include <vector>

namespace nokv::simulation {
namespace {

constexpr int64_t kJumpMillisMax = 5'000;
// The fastest clock is then less than a quarter faster than the slowest, as leases require.
constexpr int64_t kRatePpmMax = 100'000;
constexpr uint64_t kChangesMax = 60;  // Disk writes until the process dies in one.

NetworkOptions DrawStreams(Random& random) {
  return {.late_per_mille = static_cast<uint32_t>(random.Uniform(50)),
          .break_per_mille = static_cast<uint32_t>(random.Uniform(10)),
          .half_open_per_mille = static_cast<uint32_t>(random.Uniform(500))};
}

CallOptions DrawCalls(Random& random) {
  return {.late_per_mille = static_cast<uint32_t>(random.Uniform(60)),
          .lost_per_mille = static_cast<uint32_t>(random.Uniform(60)),
          .told_per_mille = static_cast<uint32_t>(random.Uniform(1001))};
}

}  // namespace

Harm DrawHarm(Random& random) {
  return {.kills = random.OneIn(2),
          .power_cuts = random.OneIn(2),
          .within_changes = random.OneIn(3),
          .pd = random.OneIn(2),
          .partitions = random.OneIn(2),
          .streams = random.OneIn(2),
          .calls = random.OneIn(2),
          .pauses = random.OneIn(3),
          .stalls = random.OneIn(3),
          .clocks = random.OneIn(3),
          .deposals = random.OneIn(4),
          .late_writes = random.OneIn(3),
          .interval_max = absl::Milliseconds(1000 + random.Uniform(9000))};
}

Harm DrawTransactionHarm(Random& random) {
  Harm harm = DrawHarm(random);
  harm.handovers = random.OneIn(3);
  harm.commits = random.OneIn(2);
  return harm;
}

Harm DrawTurnoverHarm(Random& random) {
  Harm harm = DrawHarm(random);
  harm.handovers = random.OneIn(3);
  harm.disks = !random.OneIn(4);
  harm.stores = !harm.disks || !random.OneIn(3);
  harm.copies = random.OneIn(2);
  harm.orders = random.OneIn(2);
  harm.interval_max = absl::Milliseconds(1000 + random.Uniform(3000));
  return harm;
}

Harm WithSplits(Harm harm, Random& random) {
  harm.splits = true;
  harm.moves = !harm.disks && !harm.stores && random.OneIn(2);
  harm.merges = !random.OneIn(4);
  harm.orders = harm.orders || harm.pd;  // These faults may kill PD.
  return harm;
}

std::string Describe(const Harm& harm) {
  std::string text;
  const std::array<std::pair<bool, const char*>, 22> kinds = {
      {{harm.kills, "kills"},           {harm.power_cuts, "power cuts"},
       {harm.within_changes, "within"}, {harm.pd, "driver"},
       {harm.partitions, "partitions"}, {harm.streams, "streams"},
       {harm.calls, "calls"},           {harm.pauses, "pauses"},
       {harm.stalls, "stalls"},         {harm.clocks, "clocks"},
       {harm.handovers, "handovers"},   {harm.commits, "commits"},
       {harm.disks, "disks"},           {harm.stores, "stores"},
       {harm.copies, "copies"},         {harm.orders, "orders"},
       {harm.splits, "splits"},         {harm.moves, "moves"},
       {harm.merges, "merges"},         {harm.sleep, "sleep"},
       {harm.deposals, "deposals"},     {harm.late_writes, "late writes"}}};
  for (const auto& [is_done, name] : kinds) {
    if (is_done) text += text.empty() ? name : std::string(", ") + name;
  }
  return text.empty() ? "none" : text;
}

void Nemesis::Begin() {
  if (harm_.streams) cluster_.world().network.set_options(DrawStreams(random()));
  if (harm_.calls) cluster_.world().calls.set_options(DrawCalls(random()));
  if (harm_.within_changes) cluster_.set_failing_starts_one_in(4);
  cluster_.world().has_steady_time = !(harm_.pd && harm_.clocks);
  if (harm_.commits || harm_.late_writes) {
    cluster_.world().on_command = [this](HostId from, const std::string& address,
                                         const kv::v1::Command& command) {
      HoldWrite(from, command);
      return HitCommit(from, address, command);
    };
  }
  const auto on_change = [this](StoreId one, StoreId other) { HitChange(one, other); };
  if (harm_.copies) cluster_.world().on_copy = on_change;
  if (harm_.orders) {
    cluster_.world().on_order = [on_change](StoreId leader) { on_change(leader, leader); };
  }
  ActLater();
}

void Nemesis::End() {
  is_over_ = true;
  cluster_.set_failing_starts_one_in(0);
  cluster_.world().on_command = nullptr;
  cluster_.world().on_copy = nullptr;
  cluster_.world().on_order = nullptr;
  cluster_.world().on_transfer = nullptr;
  cluster_.world().network.Heal();
  cluster_.world().network.set_options({});
  cluster_.world().calls.set_options({});
  for (uint64_t store = 1; store <= cluster_.stores(); ++store) cluster_.store(store).Spare();
}

void Nemesis::ActLater() {
  cluster_.world().queue.After(
      kWorld, cluster_.world().queue.Between(absl::ZeroDuration(), harm_.interval_max), [this] {
        if (is_over_) return;
        Act();
        ActLater();
      });
}

void Nemesis::Act() {
  using Action = void (Nemesis::*)();
  std::vector<Action> actions;
  if (harm_.kills || harm_.within_changes) actions.push_back(&Nemesis::Kill);
  if (harm_.partitions) actions.push_back(&Nemesis::Cut);
  if (harm_.pauses || harm_.stalls || harm_.clocks) actions.push_back(&Nemesis::Pause);
  if (harm_.handovers) actions.push_back(&Nemesis::HandOver);
  if (harm_.deposals) actions.push_back(&Nemesis::Depose);
  if (harm_.commits) actions.push_back(&Nemesis::AwaitCommit);
  if (harm_.late_writes) actions.push_back(&Nemesis::AwaitWrite);
  if (harm_.disks) actions.push_back(&Nemesis::HarmDisk);
  if (harm_.young_copy) actions.push_back(&Nemesis::UseYoungCopy);
  if (harm_.stores) actions.push_back(&Nemesis::ChangeStores);
  if (harm_.copies || harm_.orders) actions.push_back(&Nemesis::AwaitChange);
  if (actions.empty()) return;
  ++acts_;
  (this->*actions[random().Uniform(actions.size())])();
}

void Nemesis::Kill() {
  const absl::Duration pause = AnyWhile();
  if (harm_.pd && random().OneIn(3)) return KillPd(AnyPd(), pause);
  if (harm_.within_changes && (!harm_.kills || random().OneIn(2))) {
    return cluster_.KillStoreWithinChange(AnyStore(), 1 + random().Uniform(kChangesMax), AnyDeath(),
                                          pause);
  }
  if (!random().OneIn(6)) return cluster_.KillStore(AnyStore(), AnyDeath(), pause);
  for (uint64_t store = 1; store <= cluster_.stores(); ++store) {
    // The stores restart one after the other, so the one with the longest log may be the last.
    cluster_.KillStore(store, AnyDeath(), pause * (0.1 + random().NextDouble()));
  }
  for (uint64_t pd = 1; harm_.pd && pd <= cluster_.pds(); ++pd) KillPd(pd, pause);
}

uint64_t Nemesis::AnyStore() {
  const uint64_t region = 1 + random().Uniform(cluster_.options().regions);
  const uint64_t leader = cluster_.NumberOf(cluster_.world().oracle.StoreOfLeader(region));
  if (leader != 0 && random().OneIn(2)) return leader;
  return 1 + random().Uniform(cluster_.stores());
}

uint64_t Nemesis::AnyPd() {
  if (cluster_.pds() == 1) return 1;
  const uint64_t leader = cluster_.LeadingPd();
  return leader != 0 && !random().OneIn(3) ? leader : 1 + random().Uniform(cluster_.pds());
}

// Stores and clients still reach it.
void Nemesis::IsolatePd(bool is_one_way) {
  const HostId alone = PdHostId(AnyPd());
  for (uint64_t other = 1; other <= cluster_.pds(); ++other) {
    cluster_.world().network.Cut(PdHostId(other), alone);
    if (!is_one_way) cluster_.world().network.Cut(alone, PdHostId(other));
  }
}

void Nemesis::Cut() {
  SimNetwork& network = cluster_.world().network;
  const HostId a = AnyHost();
  const HostId b = AnyHost();
  const bool is_one_way = random().OneIn(3);
  if (cluster_.pds() > 1 && random().OneIn(3)) {
    IsolatePd(is_one_way);
  } else if (random().OneIn(2)) {
    network.Cut(a, b);
    if (!is_one_way) network.Cut(b, a);
  } else {  // Isolates a store from the others; clients and PD still reach it.
    const HostId alone = StoreHostId(AnyStore());
    for (uint64_t other = 1; other <= cluster_.stores(); ++other) {
      network.Cut(StoreHostId(other), alone);
      if (!is_one_way) network.Cut(alone, StoreHostId(other));
    }
  }
  cluster_.world().queue.After(kWorld, AnyWhile(), [&network] { network.Heal(); });
}

void Nemesis::Pause() {
  EventQueue& queue = cluster_.world().queue;
  const uint64_t store = AnyStore();
  const uint64_t pd = harm_.pd && random().OneIn(3) ? AnyPd() : 0;
  if (harm_.stalls && random().OneIn(2)) {
    const absl::Duration stall = AnyWhile();
    return pd != 0 ? cluster_.pd(pd).StallDisk(stall) : cluster_.store(store).StallDisk(stall);
  }
  if (harm_.clocks && random().OneIn(2)) return HarmClock(store, pd);
  if (!harm_.pauses) return;
  if (random().OneIn(2)) return PauseMachine(store, pd);
  queue.Pause(pd != 0 ? PdHostId(pd) : StoreHostId(store), AnyWhile());
}

// The cluster's time may stand still with PD's machine, so that also counts as a wrong clock.
void Nemesis::PauseMachine(uint64_t store, uint64_t pd) {
  const absl::Duration duration = AnyWhile();
  if (pd != 0 && harm_.clocks) return cluster_.pd(pd).PauseMachine(duration);
  if (cluster_.clients() == 0 || !random().OneIn(3))
    return cluster_.store(store).PauseMachine(duration);
  cluster_.client(1 + random().Uniform(cluster_.clients())).PauseMachine(duration);
}

void Nemesis::HarmClock(uint64_t store, uint64_t pd) {
  const auto within = [this](int64_t bound) {
    return static_cast<int64_t>(random().Uniform(2 * static_cast<uint64_t>(bound))) - bound;
  };
  if (pd != 0) return cluster_.pd(pd).JumpClock(within(kJumpMillisMax));
  StoreHost& host = cluster_.store(store);
  const uint64_t pick = random().Uniform(3);
  if (pick == 0) return host.JumpClock(within(kJumpMillisMax));
  if (pick == 1) return host.JumpMonotonicClock(random().Uniform(kJumpMillisMax));
  host.SetClockRate(within(kRatePpmMax));
}

// After a timeout, the old leader steps down before its successor can write. Only these elections
// leave a time in which both believe that they lead.
void Nemesis::Depose() {
  const uint64_t store = AnyStore();
  random().OneIn(3) ? ResetStreams(store) : HandOverUnheard(store);
  World& world = cluster_.world();
  world.queue.After(kWorld, absl::Seconds(1), [&world] {
    world.on_transfer = nullptr;
    world.network.Heal();
  });
}

// The other stores take this one for dead, but clients still reach it.
void Nemesis::ResetStreams(uint64_t store) {
  SimNetwork& network = cluster_.world().network;
  for (uint64_t other = 1; other <= cluster_.stores(); ++other) {
    network.Cut(StoreHostId(other), StoreHostId(store));
    network.Reset(StoreHostId(other), StoreHostId(store));
  }
}

// The store hands over and restarts. It hears nothing of its successors, but still reaches the
// other followers. Their frames may have been slow for a while, so that it expects late answers.
void Nemesis::HandOverUnheard(uint64_t store) {
  World& world = cluster_.world();
  const absl::Duration delay = absl::Milliseconds(random().OneIn(2) ? 0 : random().Uniform(100));
  for (uint64_t other = 1; other <= cluster_.stores(); ++other) {
    world.network.Delay(StoreHostId(other), StoreHostId(store), delay);
  }
  world.on_transfer = [this](StoreId leader, StoreId successor) {
    cluster_.world().network.Cut(StoreHostId(cluster_.NumberOf(successor)),
                                 StoreHostId(cluster_.NumberOf(leader)));
  };
  world.queue.After(kWorld, absl::Milliseconds(500), [this, store] {
    if (!is_over_) cluster_.RestartStore(store);
  });
}

absl::Duration Nemesis::HitCommit(HostId from, const std::string& address,
                                  const kv::v1::Command& command) {
  const bool is_wanted = command.has_prewrite() || command.has_commit();
  if (!awaits_commit_ || !is_wanted || random().OneIn(2)) return absl::ZeroDuration();
  awaits_commit_ = false;
  World& world = cluster_.world();
  const absl::Duration duration = AnyWhile();
  const auto soon = [&world](EventQueue::Action action) {
    world.queue.After(kWorld, absl::ZeroDuration(), std::move(action));
  };
  const uint64_t pick = random().Uniform(6);
  if (pick <= 1) {  // The client dies, before it sends the command or right after.
    soon([this, from, death = AnyDeath(), duration] {
      cluster_.KillClient(from - ClientHostId(0), death, duration);
    });
    return pick == 0 ? duration : absl::ZeroDuration();
  }
  if (pick == 2) {  // The client pauses.
    world.queue.Pause(from, duration);
    return duration;
  }
  for (uint64_t store = 1; store <= cluster_.stores(); ++store) {
    if (cluster_.store(store).address() != address) continue;
    if (pick == 3) {
      soon([this, store, death = AnyDeath(), duration] {
        cluster_.KillStore(store, death, duration);
      });
    } else if (pick == 4) {
      world.queue.Pause(StoreHostId(store), duration);
    } else {
      world.network.Cut(from, StoreHostId(store));
      world.network.Cut(StoreHostId(store), from);
      world.queue.After(kWorld, duration, [&world] { world.network.Heal(); });
    }
  }
  return absl::ZeroDuration();
}

// The cut keeps this command and its repeats in the network, often beyond the client's timeout.
void Nemesis::HoldWrite(HostId from, const kv::v1::Command& command) {
  const bool decides = command.has_commit() || command.prewrite().is_one_phase();
  if (!decides || !std::exchange(awaits_write_, false)) return;
  World& world = cluster_.world();
  for (uint64_t store = 1; store <= cluster_.stores(); ++store) {
    world.network.Cut(from, StoreHostId(store));
  }
  const absl::Duration duration = cluster_.options().workload.timeout + AnyWhile() / 4;
  world.queue.After(kWorld, duration, [&world] { world.network.Heal(); });
}

void Nemesis::HitChange(StoreId one, StoreId other) {
  if (!awaits_change_ || !random().OneIn(4)) return;
  awaits_change_ = false;
  cluster_.world().queue.After(kWorld, absl::ZeroDuration(), [this, one, other] {
    const uint64_t store = cluster_.NumberOf(random().OneIn(2) ? one : other);
    const absl::Duration duration = AnyWhile();
    const uint64_t pick = random().Uniform(5);
    if (pick == 0) return KillPd(AnyPd(), duration);
    if (store == 0) return;
    if (pick == 1) return cluster_.RestartStore(store);
    if (pick == 2) return cluster_.world().queue.Pause(StoreHostId(store), duration);
    if (pick == 3) return cluster_.KillStore(store, AnyDeath(), duration);
    // The store goes on for a while, but nothing reaches its disk. Then it dies.
    cluster_.store(store).StallDisk(duration);
    cluster_.world().queue.After(kWorld, duration / 2, [this, store, duration] {
      cluster_.KillStore(store, AnyDeath(), duration);
    });
  });
}

HostId Nemesis::AnyHost() {
  const uint64_t pick = random().Uniform(cluster_.stores() + cluster_.clients() + 1);
  if (pick < cluster_.stores()) return StoreHostId(pick + 1);
  if (pick == cluster_.stores()) return PdHostId(AnyPd());
  return ClientHostId(pick - cluster_.stores());
}

Death Nemesis::AnyDeath() {
  const bool is_power_cut = harm_.power_cuts && !random().OneIn(4);
  return is_power_cut ? Death::kPowerCut : Death::kProcess;
}

}  // namespace nokv::simulation
