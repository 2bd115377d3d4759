// Many applications change the same keys through the service, on a cluster without faults.
#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/seeds.h"
#include "tests/simulation/transactions/service_hosts.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>

namespace nokv::simulation {
namespace {

constexpr Deadlines kPatient{.service = absl::Seconds(30), .caller = absl::Seconds(31)};

// Three stores, and three regions with 100 keys.
class CalmCluster {
 public:
  explicit CalmCluster(uint64_t seed) : run_(hosts_.Install(OptionsFor(seed)), {}) {
    run_.AwaitTransactions();
    run_.world().queue.RunFor(absl::Seconds(5));
  }

  // Returns how long it took.
  absl::Duration RunUntil(const std::function<bool()>& is_done) {
    absl::Duration passed;
    for (; !is_done() && run_.is_well() && passed < absl::Seconds(60);
         passed += absl::Milliseconds(1)) {
      run_.world().queue.RunFor(absl::Milliseconds(1));
    }
    INFO(run_.world().oracle.violation());
    REQUIRE(run_.is_well());
    return passed;
  }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(txn::Operation<Request, Response>* operation,
                                const Request& request, const Deadlines& deadlines = kPatient) {
    std::optional<absl::StatusOr<Response>> answer;
    hosts_.Call(operation, request, deadlines, [&answer](const auto& got) { answer = got; });
    last_wait_ = RunUntil([&answer] { return answer.has_value(); });
    return answer.value();
  }

  absl::Duration last_wait() const { return last_wait_; }

  const std::vector<std::string>& keys() { return run_.cluster().options().workload.registers; }

  ServiceHosts& hosts() { return hosts_; }

 private:
  static ClusterOptions OptionsFor(uint64_t seed) {
    ClusterOptions options{
        .seed = seed, .regions = 3, .clients = 3, .registers = 100, .counters = 0};
    options.engine = DrawCluster(seed).engine;
    options.engine.memory_bytes = 16 << 20;
    options.workload.attempt_timeout = absl::Seconds(3);
    options.store.store_heartbeat_interval = absl::Seconds(1);
    return options;
  }

  ServiceHosts hosts_;
  ClusterRun run_;
  absl::Duration last_wait_;
};

void AddPut(const std::string& key, uint64_t value, api::CommitRequest& request) {
  api::Mutation& mutation = *request.add_mutations();
  mutation.set_kind(api::MUTATION_KIND_PUT);
  mutation.set_key(key);
  mutation.set_value(std::to_string(value));
}

// Adds 1 to each of `picks` random keys among the first `choices`, again and again.
struct Contender {
  void Draw() {
    is_busy = !rests;
    if (rests) return;
    values.clear();
    Random& random = cluster.hosts().world().queue.random();
    while (values.size() < picks) values[cluster.keys()[random.Uniform(choices)]] = 0;
    Attempt(1);
  }

  void Attempt(int attempt) {
    attempts_max = std::max(attempts_max, attempt);
    const bool asks = takes_turns && attempt > client::kLossesBeforeTurn;
    api::BeginAndGetRequest request;
    for (const auto& [key, value] : values)
      asks ? request.add_for_update(key) : request.add_keys(key);
    cluster.hosts().Call(txn::BeginAndGet, request, kPatient, [this, attempt](const auto& begun) {
      if (!begun.ok()) return cluster.hosts().world().oracle.Violate(begun.status().ToString());
      for (const api::KeyValue& row : begun->found()) values[row.key()] = std::stoull(row.value());
      api::CommitRequest commit;
      commit.set_start_ts(begun->start_ts());
      commit.set_will_take_turn(takes_turns);
      if (begun->has_turn()) *commit.mutable_turn() = begun->turn();
      for (const auto& [key, value] : values) AddPut(key, value + 1, commit);
      Work(commit, attempt, work_seconds);
    });
  }

  void Work(const api::CommitRequest& commit, int attempt, int seconds) {
    if (seconds == 0) return Commit(commit, attempt);
    api::KeepAliveRequest request;
    *request.mutable_turn() = commit.turn();
    if (commit.has_turn())
      cluster.hosts().Call(txn::KeepAlive, request, kPatient, [](const auto&) {});
    cluster.hosts().After(absl::Seconds(1), [=, this] { Work(commit, attempt, seconds - 1); });
  }

  void Commit(const api::CommitRequest& commit, int attempt) {
    cluster.hosts().Call(txn::Commit, commit, kPatient, [this, attempt](const auto& done) {
      if (absl::IsAborted(done.status())) return Attempt(attempt + 1);
      if (!done.ok()) return cluster.hosts().world().oracle.Violate(done.status().ToString());
      ++commits;
      Draw();
    });
  }

  CalmCluster& cluster;
  size_t choices = 0;
  size_t picks = 0;
  bool takes_turns = true;
  int work_seconds = 0;

  bool rests = false;
  bool is_busy = false;
  uint64_t commits = 0;
  int attempts_max = 0;
  std::map<std::string, uint64_t> values = {};
};

void Contend(uint64_t seed, size_t choices, size_t picks) {
  CalmCluster cluster(seed);
  std::deque<Contender> all;
  for (int i = 0; i < 66; ++i) {
    all.push_back({.cluster = cluster, .choices = choices, .picks = picks, .takes_turns = i < 64});
  }
  all.push_back({.cluster = cluster, .choices = 100, .picks = 100, .work_seconds = 4});
  for (Contender& one : all) one.Draw();
  const absl::Duration took = cluster.RunUntil([&all] {
    return std::all_of(all.begin(), all.end(),
                       [](const Contender& one) { return one.commits > 0; });
  });
  for (Contender& one : all) {
    CAPTURE(seed, one.picks, one.takes_turns, one.attempts_max);
    CHECK(one.commits > 0);
    one.rests = true;
  }
  cluster.RunUntil([&all] {
    return std::none_of(all.begin(), all.end(), [](const Contender& one) { return one.is_busy; });
  });
  uint64_t added = 0;
  int attempts_max = 0;
  for (const Contender& one : all) {
    REQUIRE_FALSE(one.is_busy);
    if (one.takes_turns) attempts_max = std::max(attempts_max, one.attempts_max);
    added += one.commits * one.picks;
  }
  fmt::print(
      "seed {}, {} of {} keys: {} additions in {} ms, at most {} attempts; {} without turns\n",
      seed, picks, choices, added, absl::ToInt64Milliseconds(took), attempts_max,
      std::max(all[64].attempts_max, all[65].attempts_max));
  CHECK(attempts_max <= 5);
  api::BeginAndGetRequest read;
  for (const std::string& key : cluster.keys()) read.add_keys(key);
  const api::BeginAndGetResponse rows = cluster.Call(txn::BeginAndGet, read).value();
  uint64_t sum = 0;
  for (const api::KeyValue& row : rows.found()) sum += std::stoull(row.value());
  CHECK(sum == added);
}

absl::Duration TimeOfWrite(CalmCluster& cluster, const std::string& key) {
  api::WriteRequest write;
  write.set_key(key);
  write.set_add(1);
  REQUIRE(cluster.Call(txn::Write, write).status() == absl::OkStatus());
  return cluster.last_wait();
}

}  // namespace

TEST_CASE("64 clients and a long job need at most 5 attempts", "[simulation][contention]") {
  const Seeds seeds = ChooseSeeds(2, 40);
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    Contend(seed, /*choices=*/1, /*picks=*/1);
    Contend(seed, /*choices=*/100, /*picks=*/10);
  }
}

TEST_CASE("a dead client delays others for at most 3 s", "[simulation][contention]") {
  CalmCluster cluster(1);
  api::BeginAndGetRequest begin;
  for (const std::string& key : cluster.keys()) begin.add_for_update(key);
  api::AbandonRequest abandon;
  *abandon.mutable_turn() = cluster.Call(txn::BeginAndGet, begin).value().turn();
  SECTION("and not at all after Abandon") {
    REQUIRE(cluster.Call(txn::Abandon, abandon).ok());
    CHECK(TimeOfWrite(cluster, cluster.keys().back()) < absl::Milliseconds(200));
  }
  SECTION("a blind write") {
    CHECK(TimeOfWrite(cluster, cluster.keys().back()) > absl::Seconds(1));
  }
  SECTION("another turn") {
    REQUIRE(cluster.Call(txn::BeginAndGet, begin).ok());
    CHECK(cluster.last_wait() > absl::Seconds(1));
  }
  CHECK(cluster.last_wait() <= absl::Seconds(3));
}

TEST_CASE("a commit that meets its deadline leaves no locks", "[simulation][contention]") {
  CalmCluster cluster(1);
  int unanswered = 0;
  for (int micros = 250; micros < 20'000; micros += 250) {
    CAPTURE(micros);
    api::CommitRequest commit;
    commit.set_start_ts(cluster.Call(txn::Begin, api::BeginRequest()).value().start_ts());
    for (const size_t key : {0U, 50U, 99U}) AddPut(cluster.keys()[key], 0, commit);
    if (!cluster.Call(txn::Commit, commit, {.service = absl::Microseconds(micros)}).ok())
      ++unanswered;
    for (const api::Mutation& put : commit.mutations()) {
      REQUIRE(TimeOfWrite(cluster, put.key()) < absl::Milliseconds(500));
    }
  }
  CHECK(unanswered >= 10);
}

}  // namespace nokv::simulation
