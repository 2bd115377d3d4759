// A restore closes the cluster while one store doesn't reach PD. Then stores and PD die, and the
// network fails. No client may read anything until the restore has ended.
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/cluster_simulation.h"

#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::simulation::closed_cluster_test {
namespace {

constexpr uint64_t kRestoreId = 7;
constexpr uint64_t kCutOffStore = 3;

// Counts the reads that began after the last reset.
struct Reads {
  uint64_t served = 0;
  uint64_t refused = 0;
};

struct Readers {
  std::vector<std::string> keys;
  std::shared_ptr<Reads> reads = std::make_shared<Reads>();
};

// Reads the newest versions, which needs no PD.
class Reading final : public User {
 public:
  Reading(const UserContext& context, Readers& readers)
      : world_(context.world), client_(context.client), readers_(readers) {}

  void Start() override {
    for (const std::string& key : readers_.keys) Get(key);
  }

  void Rest() override {}

  bool is_busy() const override { return false; }

  void ReadAll() override {}

 private:
  void Get(const std::string& key) {
    client_.Get({.key = key, .timeout = absl::Seconds(2)},
                [this, key, reads = readers_.reads](const auto& value) {
                  if (value.ok()) ++reads->served;
                  if (client::IsBeingRestored(value.status())) ++reads->refused;
                  world_.queue.After(kWorld, absl::Milliseconds(50), [this, key] { Get(key); });
                });
  }

  World& world_;
  client::Client& client_;
  Readers& readers_;
};

class ClosedRun {
 public:
  explicit ClosedRun(uint64_t seed)
      : cluster_(OptionsFor(seed)),
        world_(cluster_.world()),
        pd_(world_.calls, world_.services, kAdministratorHost) {
    for (const Region& region : cluster_.regions()) readers_.keys.push_back(region.start_key + "!");
    cluster_.Start();
  }

  // Returns the reads that began and ended in `work`.
  template <typename Work>
  Reads Count(const Work& work) {
    readers_.reads = std::make_shared<Reads>();
    work();
    INFO(world_.oracle.violation());
    REQUIRE(world_.oracle.violation().empty());
    return *readers_.reads;
  }

  void Pass(int seconds) { world_.queue.RunFor(absl::Seconds(seconds)); }

  // Repeats the change until the stores have confirmed it.
  void Change(const pd::v1::SetRestoreRequest& request) {
    for (int i = 0; i < 600; ++i) {
      std::optional<absl::StatusOr<pd::v1::SetRestoreResponse>> answer;
      pd_.SetRestore(request, [&answer](auto response) { answer = std::move(response); });
      while (!answer.has_value()) REQUIRE(world_.queue.RunOne());
      if (answer->ok() && (*answer)->unconfirmed_store_ids().empty()) return;
      world_.queue.RunFor(absl::Milliseconds(50));
    }
    FAIL("the stores don't confirm");
  }

  void CutOffFromPd() {
    for (uint64_t pd = 1; pd <= cluster_.pds(); ++pd) Cut(StoreHostId(kCutOffStore), PdHostId(pd));
  }

  void Harm() {
    Random& random = world_.queue.random();
    const uint64_t store = 1 + random.Uniform(3);
    const Death death = random.OneIn(2) ? Death::kProcess : Death::kPowerCut;
    const absl::Duration pause = world_.queue.Between(absl::Milliseconds(100), absl::Seconds(4));
    switch (random.Uniform(4)) {
      case 0:
        return cluster_.KillStore(store, death, pause);
      case 1:  // The stores start again before PD does.
        for (uint64_t pd = 1; pd <= cluster_.pds(); ++pd) {
          cluster_.KillPd(pd, death, absl::Seconds(12));
        }
        for (uint64_t each = 1; each <= 3; ++each) cluster_.KillStore(each, death, pause);
        return Pass(10);
      case 2:
        return Cut(StoreHostId(store), StoreHostId(store % 3 + 1));
      default:
        world_.network.Heal();
        return CutOffFromPd();
    }
  }

  void Heal() { world_.network.Heal(); }

 private:
  ClusterOptions OptionsFor(uint64_t seed) {
    ClusterOptions options = DrawCluster(seed);
    options.stores = 3;
    options.pds = seed % 2 == 0 ? 3 : 1;
    options.regions = 3;
    options.leases = LeasesOfSeed(seed);
    options.clients = 1;
    options.workload.workers = 1;
    options.new_user = [this](const UserContext& context) {
      return std::make_unique<Reading>(context, readers_);
    };
    return options;
  }

  void Cut(HostId a, HostId b) {
    world_.network.Cut(a, b);
    world_.network.Cut(b, a);
  }

  Readers readers_;
  Cluster cluster_;
  World& world_;
  SimPdClient pd_;
};

}  // namespace

TEST_CASE("a closed cluster serves no read through restarts and partitions",
          "[simulation][cluster][restore]") {
  const uint64_t seed = GENERATE(range(1, 13));
  INFO("seed " << seed);
  ClosedRun run(seed);
  REQUIRE(run.Count([&] { run.Pass(10); }).served > 0);

  run.CutOffFromPd();
  pd::v1::SetRestoreRequest request;
  request.mutable_begin()->set_id(kRestoreId);
  request.mutable_begin()->set_source("a backup");
  run.Change(request);
  const Reads closed = run.Count([&] {
    for (int i = 0; i < 12; ++i) {
      run.Pass(3);
      run.Harm();
    }
    run.Heal();
    run.Pass(20);
  });
  REQUIRE(closed.served == 0);
  REQUIRE(closed.refused > 0);

  request.set_end_id(kRestoreId);
  run.Change(request);
  const Reads open = run.Count([&] { run.Pass(5); });
  REQUIRE(open.served > 0);
  REQUIRE(open.refused == 0);
}

}  // namespace nokv::simulation::closed_cluster_test
