#include "pd/schedule/replica_repair.h"

#include "pd/schedule/test_world.h"

#include <catch2/catch.hpp>

namespace nokv::pd::replica_repair_test {
namespace {

using Catch::Contains;

// Four stores, with regions on the first three.
RepairWorld MakeWorld(int regions = 1) {
  RepairWorld world;
  for (uint64_t id = 1; id <= 4; ++id) world.AddStore(id);
  world.next_id = 100;
  for (int i = 0; i < regions; ++i) world.AddRegion({1, 2, 3});
  world.Step();
  return world;
}

const Peer* LearnerOf(const Region& region) {
  for (const Peer& peer : region.peers) {
    if (peer.role == PeerRole::kLearner) return &peer;
  }
  return nullptr;
}

TEST_CASE("a healthy cluster needs no repair", "[pd][schedule]") {
  RepairWorld world = MakeWorld(3);
  REQUIRE(world.decision.steps.empty());
  REQUIRE(world.decision.Explain() == "no region needs a repair");
}

TEST_CASE("a store that is down is replaced by a learner that then gets its vote",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  const Region& region = world.reports[0].region;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(29);
  REQUIRE(region.PeerOn(StoreId{4}) == nullptr);
  world.Step(2);
  REQUIRE(region.PeerOn(StoreId{4})->role == PeerRole::kLearner);
  REQUIRE(IsForRepair(region.PeerOn(StoreId{4})->id));
  REQUIRE(region.PeerOn(StoreId{3}) != nullptr);
  world.Step();
  REQUIRE(world.decision.regions_in_repair == 1);
  REQUIRE(world.decision.replicas_to_replace == 1);
  REQUIRE_THAT(world.decision.Explain(), Contains("copy their data to a new replica: 1"));
  world.Step(10);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.peers.size() == 3);
  REQUIRE(world.pd->book.replaced_count() == 1);
}

TEST_CASE("a draining store that leads gives its leaders away, then its replicas",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld(5);
  world.Drain(1);
  world.Step(60);
  REQUIRE(world.AreAllWell());
  REQUIRE(world.pd->cluster.LoadOf(StoreId{1}).regions.empty());
}

TEST_CASE("a region with one replica leaves a draining store", "[pd][schedule]") {
  RepairWorld world = MakeWorld(0);
  const Region& region = world.AddRegion({1});
  world.Step();
  world.Drain(1);
  world.Step(20);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.peers.size() == 1);
}

TEST_CASE("a copy that is no longer needed is removed", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.copy_steps = 1'000;
  const Region& region = world.reports[0].region;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(35);
  REQUIRE(LearnerOf(region) != nullptr);
  world.hosts[StoreId{3}].is_alive = true;
  world.Step(3);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.PeerOn(StoreId{3}) != nullptr);
}

TEST_CASE("a learner that an administrator asked for becomes a voter, also after a restart of PD",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  Region& region = world.reports[0].region;
  region.peers.push_back({PeerId{901}, StoreId{4}, PeerRole::kLearner});
  ++region.epoch.conf_version;
  world.Step(2);
  REQUIRE(LearnerOf(region) != nullptr);
  world.RestartPd();
  world.Step(5);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.peers.size() == 4);
}

TEST_CASE("a restarted PD keeps the copy for a store that it has not heard of", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.copy_steps = 12;
  const Region& region = world.reports[0].region;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(33);
  const PeerId learner = LearnerOf(region)->id;
  world.RestartPd();
  world.Step(4);
  REQUIRE(LearnerOf(region)->id == learner);
  world.Step(16);  // The store doesn't count as down yet.
  REQUIRE(world.IsWell(region));
  REQUIRE(region.FindPeer(learner) != nullptr);
}

TEST_CASE("a copy moves to another store if its own is silent", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.AddStore(5);
  world.copy_steps = 20;
  world.options.learner_silent_ms_max = 10'000;
  const Region& region = world.reports[0].region;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(35);
  const StoreId first = LearnerOf(region)->store;
  world.hosts[first].is_alive = false;
  world.Step(60);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.PeerOn(first) == nullptr);
}

// Lets store 3 go down, and returns the store that should copy its replica of the first region.
StoreId BeginCopy(RepairWorld& world) {
  world.AddStore(5);
  world.options.copy_ms_max = 20'000;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(32);
  return LearnerOf(world.reports[0].region)->store;
}

TEST_CASE("another store copies a region if its leader can't reach the first one",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  const Region& region = world.reports[0].region;
  for (auto& [id, host] : world.hosts) host.gets_copies = false;
  const StoreId first = BeginCopy(world);
  world.hosts[first == StoreId{4} ? StoreId{5} : StoreId{4}].gets_copies = true;
  world.Step(15);
  REQUIRE(region.peers.size() == 4);
  world.Step(30);
  REQUIRE(world.IsWell(region));
  REQUIRE(region.peers.size() == 3);
  REQUIRE(region.PeerOn(first) == nullptr);
}

TEST_CASE("another store copies a region if the disk of the first one is full", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.copy_steps = 15;
  const StoreId first = BeginCopy(world);
  world.hosts[first].gets_copies = false;
  world.hosts[first].stats.is_disk_full = true;
  world.Step(3);
  REQUIRE(world.reports[0].region.peers.size() == 5);
  world.Step(30);
  REQUIRE(world.IsWell(world.reports[0].region));
  REQUIRE(world.reports[0].region.PeerOn(first) == nullptr);
}

TEST_CASE("a copy that takes long is completed if no other store has room", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.copy_steps = 100;
  const StoreId first = BeginCopy(world);
  world.hosts[first == StoreId{4} ? StoreId{5} : StoreId{4}].stats.is_disk_full = true;
  world.Step(50);
  REQUIRE_THAT(world.decision.Explain(), Contains("copy their data to a new replica: 1"));
  world.Step(70);
  REQUIRE(world.IsWell(world.reports[0].region));
  REQUIRE(world.reports[0].region.PeerOn(first) != nullptr);
}

TEST_CASE("a large region has more time to be copied", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.copy_steps = 100;
  world.reports[0].stats.size_bytes = 100 * world.options.copy_bytes_per_second_min;
  BeginCopy(world);
  world.Step(95);
  REQUIRE(world.reports[0].region.peers.size() == 4);
}

TEST_CASE("copies that are late don't keep other regions from being repaired", "[pd][schedule]") {
  RepairWorld world = MakeWorld(2);
  world.options.copies_max = 1;
  const StoreId first = BeginCopy(world);
  world.hosts[first].gets_copies = false;
  world.Step(80);
  REQUIRE(world.AreAllWell());
}

TEST_CASE("a region without a majority is left alone, and PD says so", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  for (const uint64_t store : {2, 3}) world.hosts[StoreId{store}].is_alive = false;
  world.Step(40);
  REQUIRE(world.reports[0].region.peers.size() == 3);
  REQUIRE_THAT(world.decision.Explain(), Contains("have lost the majority of their replicas"));
  world.hosts[StoreId{1}].is_alive = false;
  world.Step(10);
  REQUIRE_THAT(world.decision.Explain(), Contains("have no leader"));
}

TEST_CASE("PD says why no store can take a replica", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  world.hosts[StoreId{4}].stats.is_disk_full = true;
  world.hosts[StoreId{3}].is_alive = false;
  world.Step(40);
  REQUIRE_THAT(
      world.decision.Explain(),
      Contains("find no store for a new replica: 1 (the first is 100), because store 1 has "
               "a replica, store 2 has a replica, store 3 has a replica, store 4 has a full "
               "disk"));
}

// Leaves the region with a single replica, as if it had lost its majority.
void LoseOthers(RegionReport& report) {
  report.region.peers.resize(1);
  report.leader = report.region.peers[0].id;
  report.region.epoch.conf_version += 10;
}

TEST_CASE("a region that has lost its other replicas gets new ones", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  LoseOthers(world.reports[0]);
  world.Step(3);
  REQUIRE_THAT(world.decision.Explain(), Contains("regions in repair: 1"));
  world.RestartPd();
  world.Step(30);
  REQUIRE(world.IsWell(world.reports[0].region));
  REQUIRE(world.reports[0].region.peers.size() == 3);
  REQUIRE(world.decision.Explain() == "no region needs a repair");
}

TEST_CASE("a region with too few replicas doesn't wait for a store that has just failed",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  const Region& region = world.reports[0].region;
  LoseOthers(world.reports[0]);
  world.Step(2);
  REQUIRE(LearnerOf(region) != nullptr);
  const StoreId failed = LearnerOf(region)->store;
  world.hosts[failed].is_alive = false;
  world.Step(25);  // The store doesn't count as down yet.
  REQUIRE(world.IsWell(region));
  REQUIRE(region.peers.size() == 3);
  REQUIRE(region.PeerOn(failed) == nullptr);
}

TEST_CASE("a replica that an administrator removes is replaced later", "[pd][schedule]") {
  RepairWorld world = MakeWorld();
  RegionReport& report = world.reports[0];
  world.pd->book.Hold(report.region.id, Held::kReplicas, world.now_ms);
  report.region.peers.pop_back();
  ++report.region.epoch.conf_version;
  world.Step(kHeldMs / 1'000 - 1);
  REQUIRE(report.region.peers.size() == 2);
  REQUIRE_THAT(world.decision.Explain(), Contains("10 minutes after an administrator"));
  world.Step(15);
  REQUIRE(world.IsWell(report.region));
  REQUIRE(report.region.peers.size() == 3);
}

// A random cluster. At most one store at a time is down or draining, so no region loses its
// majority.
class RandomRun {
 public:
  explicit RandomRun(uint64_t seed) : world_(seed) {
    stores_ = 5 + Uniform(4);
    for (uint64_t id = 1; id <= stores_; ++id) {
      world_.AddStore(id, {.zone = fmt::format("z{}", Uniform(3)),
                           .rack = fmt::format("r{}", Uniform(2)),
                           .host = fmt::format("h{}", id)});
    }
    world_.options.copies_max = 1 + Uniform(4);
    world_.options.copies_per_store_max = 1 + Uniform(3);
    world_.options.examined_max = 1 + Uniform(5);
    world_.copy_steps = Uniform(10);
    for (uint64_t i = 1 + Uniform(10); i > 0; --i) AddRegion(1 + 2 * Uniform(2));
  }

  // Returns how often the peers of regions were changed.
  uint64_t Run() {
    // PD must know the stores, because it replaces no replicas on a store that never reported.
    Step();
    for (int i = 0; i < 300; ++i) {
      if (world_.random.OneIn(20)) Disturb();
      if (world_.random.OneIn(50)) world_.RestartPd();
      if (world_.random.OneIn(30)) world_.ForgetOperators();
      Step();
    }
    for (int i = 0; i < 1'000 && !world_.AreAllWell(); ++i) Step();
    INFO(world_.decision.Explain());
    REQUIRE(world_.AreAllWell());
    for (size_t i = 0; i < voters_.size(); ++i) {
      REQUIRE(world_.reports[i].region.peers.size() == voters_[i]);
    }
    uint64_t changes = 0;
    for (const RegionReport& report : world_.reports) {
      changes += report.region.epoch.conf_version - 1;
    }
    return changes;
  }

 private:
  uint64_t Uniform(uint64_t bound) { return world_.random.Uniform(bound); }

  void AddRegion(size_t voters) {
    std::vector<uint64_t> stores;
    for (uint64_t id = 1; id <= stores_; ++id) stores.push_back(id);
    while (stores.size() > voters) {
      stores.erase(stores.begin() + static_cast<ptrdiff_t>(Uniform(stores.size())));
    }
    world_.AddRegion(stores);
    voters_.push_back(voters);
  }

  // Drains a store permanently, kills a store, or restarts it. Doesn't kill a store that has the
  // only replica of a region.
  void Disturb() {
    const StoreId victim{1 + Uniform(stores_)};
    RepairWorld::Host& host = world_.hosts[victim];
    if (!host.is_alive) {
      host.is_alive = true;
      return;
    }
    if (!world_.AreAllWell()) return;
    const auto is_usable = [](const auto& entry) {
      return entry.second.is_alive && !entry.second.is_draining;
    };
    if (std::count_if(world_.hosts.begin(), world_.hosts.end(), is_usable) <= 4) return;
    if (world_.random.OneIn(3)) {
      world_.Drain(victim);
      return;
    }
    const bool has_only_replica = std::any_of(
        world_.reports.begin(), world_.reports.end(), [victim](const RegionReport& report) {
          return report.region.peers.size() == 1 && report.region.PeerOn(victim) != nullptr;
        });
    if (!has_only_replica) host.is_alive = false;
  }

  void Step() {
    world_.Step();
    std::map<StoreId, size_t> copies;
    size_t all_copies = 0;
    for (size_t i = 0; i < voters_.size(); ++i) {
      const Region& region = world_.reports[i].region;
      REQUIRE(RepairWorld::VotersOf(region) == voters_[i]);
      REQUIRE(CheckRegion(region).ok());
      for (const Peer& peer : region.peers) {
        if (peer.role != PeerRole::kLearner) continue;
        ++all_copies;
        REQUIRE(++copies[peer.store] <= world_.options.copies_per_store_max);
      }
    }
    REQUIRE(all_copies <= world_.options.copies_max);
  }

  RepairWorld world_;
  uint64_t stores_ = 0;
  std::vector<size_t> voters_;  // Initial number of voters of each region.
};

TEST_CASE("repairs end with complete regions, whatever fails and whenever PD restarts",
          "[pd][schedule]") {
  uint64_t changes = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    changes += RandomRun(seed).Run();
  }
  REQUIRE(changes > 3'000);
}

}  // namespace
}  // namespace nokv::pd::replica_repair_test
