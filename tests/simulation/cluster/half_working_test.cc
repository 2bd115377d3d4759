// Stores that run, but can't do a leader's work. Their regions must commit while the fault lasts.
#include "tests/simulation/cluster/seeds.h"
#include "tests/simulation/cluster/steady_run.h"

#include <catch2/catch.hpp>

namespace nokv::simulation::half_working_test {
namespace {

enum class Ailment : uint8_t {
  kFullDisk,
  kHangingDisk,
  kNoPd,
  kNoRepliesOfPd,
  kNoDescriptors,
  kStarved,
  kCutFromPeer,
  kCutToPeerOneWay,
  kDeaf,
  kCount,
};

uint64_t After(uint64_t store) { return store % 3 + 1; }

void Inflict(Cluster& cluster, uint64_t victim, Ailment ailment) {
  SimNetwork& network = cluster.world().network;
  StoreHost& store = cluster.store(victim);
  const HostId host = StoreHostId(victim);
  switch (ailment) {
    case Ailment::kFullDisk:
      return store.set_free_bytes(0);
    case Ailment::kHangingDisk:
      return store.SetDiskSlowness(absl::InfiniteDuration());
    case Ailment::kNoPd:
      for (uint64_t pd = 1; pd <= cluster.pds(); ++pd) network.Cut(host, PdHostId(pd));
      [[fallthrough]];
    case Ailment::kNoRepliesOfPd:
      for (uint64_t pd = 1; pd <= cluster.pds(); ++pd) network.Cut(PdHostId(pd), host);
      return;
    case Ailment::kNoDescriptors:
      network.Cut(ClientHostId(1), host);
      return store.set_process_faults({{.cause = HealthCause::kNotAccepting}});
    case Ailment::kStarved:
      return store.set_process_faults({{.cause = HealthCause::kCpuStarved}});
    case Ailment::kCutFromPeer:
      network.Cut(StoreHostId(After(victim)), host);
      [[fallthrough]];
    case Ailment::kCutToPeerOneWay:
      return network.Cut(host, StoreHostId(After(victim)));
    case Ailment::kDeaf:
      network.Cut(StoreHostId(After(victim)), host);
      return network.Cut(StoreHostId(After(After(victim))), host);
    case Ailment::kCount:
      return;
  }
}

void Cure(Cluster& cluster, uint64_t victim) {
  cluster.world().network.Heal();
  cluster.store(victim).set_free_bytes(UINT64_MAX);
  cluster.store(victim).set_process_faults({});
  cluster.store(victim).SetDiskSlowness(absl::ZeroDuration());
}

auto AnySeed() {
  const Seeds seeds = ChooseSeeds(2, 20);
  return Catch::Generators::range(seeds.first, seeds.first + seeds.count);
}

}  // namespace

TEST_CASE("regions commit beside a half-working store, and leaders come to rest",
          "[simulation][health]") {
  const int ailment = GENERATE(range(0, static_cast<int>(Ailment::kCount)));
  const uint64_t seed = GENERATE(AnySeed());
  CAPTURE(ailment, seed);
  SteadyRun run(seed);
  REQUIRE(run.Pass(20) > 0);
  const uint64_t victim = run.AnyLeader();
  const uint64_t won = run.ElectionsWonBy(victim);

  Inflict(run.cluster(), victim, static_cast<Ailment>(ailment));
  run.Pass(13);
  const Verdict verdict = VerdictOf(run.cluster());
  REQUIRE_THAT(verdict.problems + verdict.faults,
               Catch::Contains(fmt::format("store {} ", victim)));
  REQUIRE(run.Pass(2) > 0);
  REQUIRE(run.LeadersOn(victim) == 0);
  REQUIRE(run.Pass(5) > 10);
  const uint64_t elections = run.Elections();
  REQUIRE(run.Pass(30) > 60);
  REQUIRE(run.Elections() == elections);
  REQUIRE(run.ElectionsWonBy(victim) == won);

  Cure(run.cluster(), victim);
  REQUIRE(run.Pass(60) > 120);
  REQUIRE(run.ReportOf(victim).health.faults.empty());
  REQUIRE(run.LeadersOn(victim) == 1);
  REQUIRE(VerdictOf(run.cluster()).problems.empty());
}

TEST_CASE("all is not well while no majority can serve", "[simulation][health]") {
  const Ailment ailment =
      GENERATE(Ailment::kFullDisk, Ailment::kHangingDisk, Ailment::kNoRepliesOfPd,
               Ailment::kNoDescriptors, Ailment::kCutToPeerOneWay);
  const uint64_t seed = GENERATE(AnySeed());
  CAPTURE(ailment, seed);
  SteadyRun run(seed);
  run.Pass(20);
  REQUIRE(VerdictOf(run.cluster()).problems.empty());
  for (const uint64_t store : {1U, 2U, 3U}) Inflict(run.cluster(), store, ailment);
  run.Pass(5);
  REQUIRE(run.Pass(30) == 0);  // Pass() checks the verdict.
}

TEST_CASE("only the probe finds a port that serves stores but no clients", "[simulation][health]") {
  SteadyRun run(GENERATE(AnySeed()));
  run.Pass(20);
  const std::string address = run.cluster().store(run.AnyLeader()).address();
  auto& port = run.cluster().world().services.stores.at(address);
  const auto working = std::exchange(port, [](const kv::v1::Command&, const store::Done&) {});
  run.Pass(1);
  REQUIRE(run.Pass(20) == 0);
  REQUIRE_THAT(VerdictOf(run.cluster()).problems, Catch::Contains("fails the probe"));
  port = working;
  REQUIRE(run.Pass(8) > 0);
  REQUIRE(VerdictOf(run.cluster()).problems.empty());
}

TEST_CASE("a fault that comes and goes gets leaders back only at first", "[simulation][health]") {
  const Ailment ailment = GENERATE(Ailment::kFullDisk, Ailment::kNoPd);
  const int calm_seconds = GENERATE(2, 20);
  const uint64_t seed = GENERATE(AnySeed());
  CAPTURE(ailment, calm_seconds, seed);
  SteadyRun run(seed);
  run.Pass(20);
  const uint64_t victim = run.AnyLeader();
  const uint64_t won = run.ElectionsWonBy(victim);
  for (int i = 0; i < 6; ++i) {
    Inflict(run.cluster(), victim, ailment);
    run.Pass(10);
    REQUIRE(run.LeadersOn(victim) == 0);
    Cure(run.cluster(), victim);
    run.Pass(calm_seconds);
  }
  REQUIRE(run.ElectionsWonBy(victim) <= won + 1);
}

TEST_CASE("a fault of all stores moves no leader, and turns no client away",
          "[simulation][health]") {
  const Ailment ailment = GENERATE(Ailment::kFullDisk, Ailment::kNoPd, Ailment::kStarved);
  const uint64_t seed = GENERATE(AnySeed());
  CAPTURE(ailment, seed);
  SteadyRun run(seed);
  run.Pass(20);
  const uint64_t elections = run.Elections();
  for (int second = 0; second < 40; ++second) {
    for (const uint64_t store : {1U, 2U, 3U}) {
      if (second == 0) Inflict(run.cluster(), store, ailment);
      if (second == 20) Cure(run.cluster(), store);
      REQUIRE(run.ReportOf(store).health.reasons_to_avoid.empty());
    }
    run.Pass(1);
  }
  REQUIRE(run.Pass(2) > 0);
  REQUIRE(run.Elections() == elections);
}

TEST_CASE("with three different faults, the store that can write leads", "[simulation][health]") {
  SteadyRun run(GENERATE(AnySeed()));
  run.Pass(20);
  Inflict(run.cluster(), 1, Ailment::kFullDisk);
  Inflict(run.cluster(), 2, Ailment::kNoPd);
  Inflict(run.cluster(), 3, Ailment::kStarved);
  run.Pass(15);
  const uint64_t elections = run.Elections();
  REQUIRE(run.Pass(20) > 40);
  REQUIRE(run.LeadersOn(3) == 3);
  REQUIRE(run.Elections() == elections);
}

TEST_CASE("leaders leave a store that a gateway can't reach", "[simulation][health]") {
  SteadyRun run(GENERATE(AnySeed()));
  run.Pass(20);
  Cluster& cluster = run.cluster();
  const uint64_t victim = run.AnyLeader();
  cluster.world().network.Cut(ClientHostId(1), StoreHostId(victim));
  for (int second = 0; second < 30; second += 2) {
    auto& gateways = cluster.pd(cluster.LeadingPd()).driver()->gateways();
    REQUIRE(
        gateways.Note({.process = 1, .address = "g:1", .health = {.unreachable = {victim}}}).ok());
    const uint64_t commits = run.Pass(2);
    if (second >= 10) REQUIRE(commits > 0);
  }
}

TEST_CASE("a fourth store takes the replicas of a full one, once it is reachable",
          "[simulation][health]") {
  SteadyRun run(GENERATE(AnySeed()));
  run.Pass(20);
  Cluster& cluster = run.cluster();
  Inflict(cluster, 1, Ailment::kFullDisk);  // Store 4 joins its zone, so the spread stays.
  for (const HostId store : {1U, 2U, 3U}) cluster.world().network.Cut(store, StoreHostId(4));
  cluster.AddStore();
  run.Pass(15);
  REQUIRE(run.ReportOf(4).health.faults == HealthFaults{{.cause = HealthCause::kNoPeers}});
  REQUIRE(run.Pass(250) > 1'024);  // So PD knows that the replicas on store 1 lag.
  cluster.world().network.Heal();
  REQUIRE(run.Pass(60) > 120);
  for (const store::PeerStatus& peer : run.ReportOf(2).peers)
    CHECK(peer.region.PeerOn(1) == nullptr);
  REQUIRE(run.ReportOf(4).peers.size() == 3);
}

}  // namespace nokv::simulation::half_working_test
