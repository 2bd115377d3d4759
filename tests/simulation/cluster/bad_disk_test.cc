// One store has a disk that hangs or is slow. The other stores are a healthy majority of each
// region.
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/cluster_simulation.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

namespace nokv::simulation::bad_disk_test {
namespace {

using CommitsByKey = std::map<std::string, uint64_t>;

// Writes each key again and again.
class Writing final : public User {
 public:
  Writing(const UserContext& context, CommitsByKey& commits)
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

class BadDiskRun {
 public:
  explicit BadDiskRun(uint64_t seed) : cluster_(OptionsFor(seed)) {
    for (const Region& region : cluster_.regions()) commits_[region.start_key + "!"] = 0;
    cluster_.Start();
  }

  // Returns the fewest commits that a region has made in this time.
  uint64_t Pass(int seconds) {
    for (auto& [key, count] : commits_) count = 0;
    cluster_.world().queue.RunFor(absl::Seconds(seconds));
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

  Cluster& cluster() { return cluster_; }

 private:
  ClusterOptions OptionsFor(uint64_t seed) {
    ClusterOptions options = DrawCluster(seed);
    options.stores = 3;
    options.regions = 3;
    options.clients = 1;
    options.workload.workers = 1;
    options.workload.attempt_timeout = absl::Seconds(3);
    options.disk_delay_max = absl::Milliseconds(2);
    options.store.tick = absl::Milliseconds(100);
    options.store.commands_max = 1024;
    options.new_user = [this](const UserContext& context) {
      return std::make_unique<Writing>(context, commits_);
    };
    return options;
  }

  CommitsByKey commits_;
  Cluster cluster_;
};

}  // namespace

TEST_CASE("regions commit beside a bad disk, whose store leads none until it has recovered",
          "[simulation][cluster]") {
  const absl::Duration slowness = GENERATE(absl::InfiniteDuration(), absl::Milliseconds(700));
  const uint64_t seed = GENERATE(range<uint64_t>(1, 11));
  INFO("seed " << seed << ", each task takes " << absl::FormatDuration(slowness));
  BadDiskRun run(seed);
  REQUIRE(run.Pass(20) > 0);
  uint64_t victim = 1;
  while (victim < 3 && run.LeadersOn(victim) == 0) ++victim;

  run.cluster().store(victim).SetDiskSlowness(slowness);
  REQUIRE(run.Pass(10) > 1);
  for (int i = 0; i < 4; ++i) {
    REQUIRE(run.Pass(10) > 20);  // With 700 ms for a write, there would be 11.
    REQUIRE(run.LeadersOn(victim) == 0);
  }
  REQUIRE(run.ReportOf(victim).disk.is_slow);

  if (seed % 2 == 0) {
    run.cluster().store(victim).SetDiskSlowness(absl::ZeroDuration());
  } else {
    run.cluster().KillStore(victim, Death::kPowerCut, absl::Seconds(1));
  }
  REQUIRE(run.Pass(40) > 0);
  REQUIRE_FALSE(run.ReportOf(victim).disk.is_slow);
  REQUIRE(run.ReportOf(victim).peers.front().lag < 5);
}

}  // namespace nokv::simulation::bad_disk_test
