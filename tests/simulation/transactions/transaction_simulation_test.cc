// Simulates transactions on clusters from seeds; transaction_simulation.h says what happens in a
// run.
#include "tests/simulation/transactions/transaction_simulation.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <cstdlib>
#include <string_view>

namespace nokv::simulation {
namespace {

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

constexpr uint64_t kTransactionsOfLongRun = 5'000'000;

uint64_t TransactionsWanted() {
  const char* const scale = std::getenv("NOKV_TEST_SCALE");
  if (scale != nullptr && std::string_view(scale) == "long") return kTransactionsOfLongRun;
#ifdef __SANITIZE_ADDRESS__
  return 10'000;
#else
  return 100'000;
#endif
}

// The workload and the level depend on the seed too, so this period differs from theirs.
Leases LeasesOf(uint64_t seed) { return LeasesOfSeed(seed % 11); }

}  // namespace

// NOKV_TRANSACTIONS_FIRST_SEED sets the first seed, to repeat a failure. NOKV_TRANSACTIONS_SEEDS
// sets the number of seeds; by default the test runs until it has enough transactions.
TEST_CASE("transactions stay isolated under harm", "[simulation][transactions]") {
  const uint64_t first = FromEnvironment("NOKV_TRANSACTIONS_FIRST_SEED", 1);
  const uint64_t seeds = FromEnvironment("NOKV_TRANSACTIONS_SEEDS", 0);
  const uint64_t wanted = TransactionsWanted();
  TransactionSimulationResult total;
  uint64_t done = 0;
  while (seeds > 0 ? done < seeds : total.transactions < wanted) {
    const uint64_t seed = first + done++;
    const TransactionSimulationResult result = SimulateTransactions({.seed = seed,
                                                                     .has_splits = seed % 3 != 0,
                                                                     .has_sleep = seed % 7 < 3,
                                                                     .leases = LeasesOf(seed)});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    REQUIRE(result.violation.empty());
    total.Add(result);
    if (seeds > 0) fmt::print("{}: {}; {}\n", seed, result.setting, ToString(result));
  }
  fmt::print("{} seeds of 20 s: {}\n", done, ToString(total));
  if (seeds > 0) return;
  CHECK(total.spanning * 2 >= total.transactions);
  CHECK(total.conflicts * 10 >= total.transactions);
  CHECK(total.unknown > 0);
  CHECK(total.versions_deleted > 0);
  CHECK(total.splits >= done);
  CHECK(total.merges >= done / 4);
  CHECK(total.sleeps >= done / 4);
  CHECK(total.reads.questions >= done);
  CHECK(total.reads.leased >= done);
  CHECK(total.reads.fallbacks >= done / 10);
  if (wanted < kTransactionsOfLongRun) return;
  for (const uint64_t count : {total.splits, total.merges, total.moves}) CHECK(count >= 100);
}

TEST_CASE("transactions stay isolated while stores lose their disks, come and go",
          "[simulation][transactions]") {
  const uint64_t first = FromEnvironment("NOKV_TRANSACTIONS_FIRST_SEED", 1);
  const uint64_t seeds = FromEnvironment("NOKV_TRANSACTIONS_SEEDS", TransactionsWanted() / 10'000);
  TransactionSimulationResult total;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const TransactionSimulationResult result = SimulateTransactions({.seed = seed,
                                                                     .seconds = 60,
                                                                     .has_turnover = true,
                                                                     .has_splits = seed % 2 == 0,
                                                                     .has_sleep = seed % 3 == 0,
                                                                     .leases = LeasesOf(seed)});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    REQUIRE(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds of 60 s with a turnover of stores: {}\n", seeds, ToString(total));
}

TEST_CASE("a refused repeat of a commit has written nothing", "[simulation][transactions]") {
  const uint64_t first = FromEnvironment("NOKV_TRANSACTIONS_FIRST_SEED", 1);
  const uint64_t seeds = FromEnvironment("NOKV_TRANSACTIONS_SEEDS", TransactionsWanted() / 10'000);
  TransactionSimulationResult total;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    TransactionSimulationOptions options{.seed = seed, .has_splits = seed % 3 == 0};
    options.user.repeats_commits = true;
    const TransactionSimulationResult result = SimulateTransactions(options);
    INFO("seed " << seed << ": " << result.violation << "\n" << result.setting);
    REQUIRE(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds with repeated commits: {}\n", seeds, ToString(total));
}

TEST_CASE("without harm every transaction has an outcome", "[simulation][transactions]") {
  for (uint64_t seed = 1; seed <= 2 * kWorkloadKinds; ++seed) {
    const TransactionSimulationResult result =
        SimulateTransactions({.seed = seed, .seconds = 5, .harm = Harm{}});
    INFO("seed " << seed << ": " << result.violation << "\n" << result.setting);
    REQUIRE(result.violation.empty());
    REQUIRE(result.unknown <= result.old_snapshots);  // Old snapshots may be too old to commit.
    REQUIRE(result.committed > 50);
  }
}

TEST_CASE("the same seed gives the same transactions", "[simulation][transactions]") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const TransactionSimulationResult once = SimulateTransactions({.seed = seed, .seconds = 5});
    const TransactionSimulationResult again = SimulateTransactions({.seed = seed, .seconds = 5});
    INFO("seed " << seed);
    REQUIRE(once.transactions == again.transactions);
    REQUIRE(once.trace == again.trace);
  }
}

}  // namespace nokv::simulation
