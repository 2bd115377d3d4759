// For tests: three stores and three regions, with a client that writes to each region all the time.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/verdict.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>

namespace nokv::simulation {

using CommitsByKey = std::map<std::string, uint64_t>;

// Writes each key again and again.
class SteadyWriter final : public User {
 public:
  SteadyWriter(const UserContext& context, CommitsByKey& commits)
      : world_(context.world), client_(context.client), commits_(commits) {}

  void Start() override {
    for (const auto& [key, count] : commits_) Put(key);
  }

  void Rest() override {}

  bool is_busy() const override { return false; }

  void ReadAll() override {}

 private:
  void Put(const std::string& key) {
    client_.Write({.key = key, .value = "v"},
                  [this, key](const absl::StatusOr<client::WriteOutcome>& outcome) {
                    if (outcome.ok()) ++commits_[key];
                    world_.queue.After(kWorld, absl::Milliseconds(200), [this, key] { Put(key); });
                  });
  }

  World& world_;
  client::Client& client_;
  CommitsByKey& commits_;
};

class SteadyRun {
 public:
  explicit SteadyRun(uint64_t seed) : cluster_(OptionsFor(seed)) {
    for (const Region& region : cluster_.regions()) commits_[region.start_key + "!"] = 0;
    cluster_.Start();
  }

  // Returns the fewest commits that a region has made in this time.
  uint64_t Pass(int seconds) {
    for (auto& [key, count] : commits_) count = 0;
    for (int i = 0; i < seconds; ++i) PassSecond();
    REQUIRE(cluster_.world().oracle.violation().empty());
    uint64_t fewest = UINT64_MAX;
    for (const auto& [key, count] : commits_) fewest = std::min(fewest, count);
    return fewest;
  }

  store::Report ReportOf(uint64_t number) {
    store::Report found;
    cluster_.store(number).Inspect([&found](const store::Report& report) { found = report; });
    cluster_.world().queue.RunFor(absl::Milliseconds(100));
    REQUIRE(found.is_admitted);
    return found;
  }

  int64_t LeadersOn(uint64_t number) {
    const store::Report report = ReportOf(number);
    return std::count_if(report.peers.begin(), report.peers.end(),
                         [](const store::PeerStatus& peer) { return peer.is_leader; });
  }

  // Returns the first store that leads a region.
  uint64_t AnyLeader() {
    uint64_t number = 1;
    while (number < 3 && LeadersOn(number) == 0) ++number;
    return number;
  }

  uint64_t ElectionsWonBy(uint64_t number) { return ReportOf(number).statistics.elections_won; }

  uint64_t Elections() { return ElectionsWonBy(1) + ElectionsWonBy(2) + ElectionsWonBy(3); }

  Cluster& cluster() { return cluster_; }

 private:
  struct Outage {
    int seconds = 0;
    int seconds_since_well = 0;
  };

  // The status must not say "all is well" when the writes of a key have failed for 15 s. After
  // a cure it may be right before the client notices, so one more attempt must fail too.
  void PassSecond() {
    const CommitsByKey before = commits_;
    cluster_.world().queue.RunFor(absl::Seconds(1));
    for (const auto& [key, count] : commits_) {
      Outage& outage = outages_[key];
      if (count != before.at(key)) {
        outage = {};
      } else if (++outage.seconds >= 15 &&
                 (outage.seconds_since_well > 0 || VerdictOf(cluster_).problems.empty())) {
        ++outage.seconds_since_well;
        REQUIRE(outage.seconds_since_well <= 5);
      }
    }
  }

  ClusterOptions OptionsFor(uint64_t seed) {
    ClusterOptions options = DrawCluster(seed);
    options.stores = 3;
    options.regions = 3;
    options.clients = 1;
    options.balances_replicas = true;
    options.workload.workers = 1;
    options.workload.attempt_timeout = absl::Seconds(3);
    options.disk_delay_max = absl::Milliseconds(2);
    options.store.tick = absl::Milliseconds(100);
    options.store.commands_max = 1024;
    options.new_user = [this](const UserContext& context) {
      return std::make_unique<SteadyWriter>(context, commits_);
    };
    return options;
  }

  CommitsByKey commits_;
  std::map<std::string, Outage> outages_;
  Cluster cluster_;
};

}  // namespace nokv::simulation
