// Tests which process PD accepts if several use the identity of one store.
#include "pd/model/cluster.h"

#include <catch2/catch.hpp>

#include <memory>
#include <utility>

namespace nokv::pd::admission_test {
namespace {

// Two processes that use the directory of store 1, or copies of it.
struct Fixture {
  std::unique_ptr<Cluster> cluster = std::make_unique<Cluster>(LivenessOptions{});
  StoreReport original = ReportOf(100);
  StoreReport copy = ReportOf(200);

  static StoreReport ReportOf(uint64_t process) {
    return {.id = StoreId{1},
            .identity = 7,
            .address = fmt::format("host-{}:1", process),
            .incarnation = 5,
            .process = process};
  }

  StoreOutcome Send(const StoreReport& report, uint64_t now_ms) {
    absl::StatusOr<StoreOutcome> outcome = cluster->Apply(report, now_ms);
    REQUIRE(outcome.ok());
    return *std::move(outcome);
  }

  // Restarts PD, which forgets the processes.
  void RestartPd(uint64_t now_ms) {
    const StoreRecord known = cluster->FindStore(StoreId{1})->record;
    cluster = std::make_unique<Cluster>(LivenessOptions{});
    cluster->Load(known, now_ms);
  }

  bool IsAccepted(const StoreReport& report, uint64_t now_ms) {
    return std::holds_alternative<StoreAdmitted>(Send(report, now_ms));
  }

  template <typename Reason>
  bool IsRefused(const StoreReport& report, uint64_t now_ms) {
    const StoreOutcome outcome = Send(report, now_ms);
    const auto* const refused = std::get_if<StoreRefused>(&outcome);
    return refused != nullptr && std::holds_alternative<Reason>(refused->reason);
  }
};

}  // namespace

TEST_CASE("a copy of a running store's directory is refused for good", "[pd][model]") {
  Fixture fixture;
  REQUIRE(fixture.IsAccepted(fixture.original, 0));
  REQUIRE(fixture.IsRefused<StoreRefused::AlreadyRuns>(fixture.copy, 1'000));
  REQUIRE(fixture.cluster->FindStore(StoreId{1})->record.address == "host-100:1");
  REQUIRE(fixture.IsAccepted(fixture.original, 2'000));
  ++fixture.original.incarnation;
  REQUIRE(fixture.IsAccepted(fixture.original, 3'000));
  REQUIRE(fixture.IsRefused<StoreRefused::OldDirectory>(fixture.copy, 3'100));
}

TEST_CASE("a store can restart as soon as its last process has surely ended", "[pd][model]") {
  Fixture fixture;
  fixture.original.is_leaving = GENERATE(true, false);
  REQUIRE(fixture.IsAccepted(fixture.original, 0));
  const StoreReport& restarted = fixture.copy;
  REQUIRE(fixture.IsAccepted(restarted, 500) == fixture.original.is_leaving);
  REQUIRE(fixture.IsAccepted(restarted, kTakeoverMs));
}

TEST_CASE("a store that PD did not hear takes its place back from a copy", "[pd][model]") {
  Fixture fixture;
  const bool has_restarted = GENERATE(true, false);
  REQUIRE(fixture.IsAccepted(fixture.original, 1'000));
  if (has_restarted) fixture.RestartPd(5'000);
  REQUIRE(fixture.IsAccepted(fixture.copy, 9'000));
  ++fixture.copy.incarnation;
  fixture.copy.accepted_for_ms = 500;
  REQUIRE(fixture.IsAccepted(fixture.copy, 9'500));

  fixture.original.accepted_for_ms = 9'000;
  REQUIRE(fixture.IsRefused<StoreRefused::DirectoryCopied>(fixture.original, 10'000));
  // Accepted until the original process answers.
  REQUIRE(fixture.IsAccepted(fixture.copy, 10'100));
  fixture.original.incarnation = fixture.copy.incarnation + 1;
  fixture.original.accepted_for_ms = 9'200;
  REQUIRE(fixture.IsAccepted(fixture.original, 10'200));
  fixture.copy.accepted_for_ms = 1'300;
  REQUIRE(fixture.IsRefused<StoreRefused::OldDirectory>(fixture.copy, 10'300));
}

TEST_CASE("a copy does not replace a store that PD has had no chance to hear", "[pd][model]") {
  Fixture fixture;
  REQUIRE(fixture.IsAccepted(fixture.original, 0));
  SECTION("PD has just started") {
    fixture.RestartPd(9'000);
    REQUIRE(ConfirmedAddress(*fixture.cluster->FindStore(StoreId{1})).empty());
  }
  SECTION("another store hears it") {
    REQUIRE(fixture.IsAccepted(
        {.id = StoreId{2}, .identity = 8, .address = "two:1", .heard = {StoreId{1}}}, 9'000));
  }
  REQUIRE(fixture.IsRefused<StoreRefused::AlreadyRuns>(fixture.copy, 10'000));
  REQUIRE(fixture.IsAccepted(fixture.copy, 9'000 + kTakeoverMs));
  REQUIRE(ConfirmedAddress(*fixture.cluster->FindStore(StoreId{1})) == fixture.copy.address);
}

TEST_CASE("a new leader of PD has a route to a store that only other stores hear", "[pd][model]") {
  Fixture fixture;
  REQUIRE(fixture.IsAccepted(fixture.original, 0));
  fixture.RestartPd(9'000);
  REQUIRE(fixture.IsAccepted(
      {.id = StoreId{2}, .identity = 8, .address = "two:1", .heard = {StoreId{1}}}, 9'000));
  REQUIRE(ConfirmedAddress(*fixture.cluster->FindStore(StoreId{1})) == fixture.original.address);
}

TEST_CASE("a late message of a process that has ended harms nobody", "[pd][model]") {
  Fixture fixture;
  REQUIRE(fixture.IsAccepted(fixture.original, 1'000));
  StoreReport& restarted = fixture.copy;
  REQUIRE(fixture.IsAccepted(restarted, 5'000));
  fixture.original.accepted_for_ms = 500;
  REQUIRE_FALSE(fixture.IsAccepted(fixture.original, 5'100));
  restarted.accepted_for_ms = 1'000;
  REQUIRE(fixture.IsAccepted(restarted, 6'000));
}

TEST_CASE("programs that report no process are accepted as before", "[pd][model]") {
  Fixture fixture;
  fixture.original.process = 0;
  REQUIRE(fixture.IsAccepted(fixture.original, 0));
  REQUIRE(fixture.IsAccepted(fixture.copy, 1));
  REQUIRE(fixture.IsAccepted(fixture.original, 2));
}

}  // namespace nokv::pd::admission_test
