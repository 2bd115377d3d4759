#include "cmd/serve/addresses.h"

#include "cmd/serve/test_pd.h"

#include <catch2/catch.hpp>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve {
namespace {

// A PD client that replies only when the test asks it to.
class FakePd final : public SilentPd {
 public:
  void GetStatus(pd::v1::StatusRequest request, pd::Done<pd::v1::StatusResponse> done) override {
    asked.emplace_back(std::move(request), std::move(done));
  }

  void Answer(const absl::StatusOr<pd::v1::StatusResponse>& answer) {
    REQUIRE_FALSE(asked.empty());
    const auto done = std::move(asked.front().second);
    asked.pop_front();
    done(answer);
  }

  std::deque<std::pair<pd::v1::StatusRequest, pd::Done<pd::v1::StatusResponse>>> asked;
};

// Returns the status of a cluster with one store.
pd::v1::StatusResponse OneStore(uint64_t store, const std::string& address) {
  pd::v1::StatusResponse response;
  meta::v1::Store& where = *response.add_stores()->mutable_store();
  where.set_id(store);
  where.set_address(address);
  response.mutable_stores(0)->mutable_stats();
  return response;
}

struct World {
  // Calls Resolve() and stores the result in `answer`, which is empty until then.
  void Ask(StoreId store) {
    answer.reset();
    addresses->Resolve(store, [this](const auto& resolved) { answer = resolved; });
  }

  FakePd pd;
  ManualClock clock;
  std::vector<Addresses::Known> saved;
  std::shared_ptr<Addresses> addresses = std::make_shared<Addresses>(
      7, pd, clock, Addresses::Known{{2, "old:1"}},
      [this](const Addresses::Known& known) { saved.push_back(known); });
  std::optional<absl::StatusOr<std::string>> answer;
};

TEST_CASE("a known address is told at once, and a newer one at the next attempt", "[serve]") {
  World world;
  world.Ask(2);
  REQUIRE(world.answer);
  CHECK(**world.answer == "old:1");
  REQUIRE(world.pd.asked.size() == 1);
  CHECK(world.pd.asked[0].first.cluster_id() == 7);
  world.pd.Answer(OneStore(2, "new:1"));
  world.Ask(2);
  CHECK(**world.answer == "new:1");
}

TEST_CASE("an unknown store waits for PD's answer", "[serve]") {
  World world;
  world.Ask(3);
  CHECK_FALSE(world.answer);
  SECTION("which knows it") {
    world.pd.Answer(OneStore(3, "three:1"));
    CHECK(**world.answer == "three:1");
  }
  SECTION("which does not know it") {
    world.pd.Answer(OneStore(2, "two:1"));
    CHECK(absl::IsUnavailable(world.answer->status()));
  }
  SECTION("which has only a saved address, and may be a copy") {
    pd::v1::StatusResponse saved = OneStore(3, "three:1");
    saved.mutable_stores(0)->clear_stats();
    world.pd.Answer(saved);
    CHECK(absl::IsUnavailable(world.answer->status()));
  }
  SECTION("which is away") {
    world.pd.Answer(UnavailableError("nobody there"));
    CHECK(world.answer->status().message() == "nobody there");
  }
  CHECK(world.pd.asked.empty());
}

TEST_CASE("PD is asked once for many, and not again at once", "[serve]") {
  World world;
  for (int i = 0; i < 10; ++i) world.Ask(2);
  CHECK(world.pd.asked.size() == 1);
  world.pd.Answer(UnavailableError("away"));
  world.Ask(2);
  CHECK(world.pd.asked.empty());
  world.Ask(3);
  CHECK(absl::IsUnavailable(world.answer->status()));
  world.clock.Advance(absl::Seconds(2));
  world.Ask(2);
  CHECK(**world.answer == "old:1");
  CHECK(world.pd.asked.size() == 1);
}

TEST_CASE("the addresses of stores that share a region are learnt before they are needed",
          "[serve]") {
  World world;
  world.addresses->Learn({2});
  CHECK(world.pd.asked.empty());
  world.addresses->Learn({2, 3});
  world.pd.Answer(OneStore(3, "three:1"));
  REQUIRE(world.saved.size() == 1);
  CHECK(world.saved[0].at(2) == "old:1");
  CHECK(world.saved[0].at(3) == "three:1");
}

TEST_CASE("addresses that have not changed are not saved again", "[serve]") {
  World world;
  world.Ask(2);
  world.pd.Answer(OneStore(2, "old:1"));
  CHECK(world.saved.empty());
}

TEST_CASE("an answer after the end changes nothing", "[serve]") {
  World world;
  world.Ask(3);
  const std::weak_ptr<Addresses> ended = world.addresses;
  world.addresses.reset();
  CHECK(ended.expired());  // The request to PD doesn't keep it alive.
  world.pd.Answer(OneStore(3, "three:1"));
  CHECK_FALSE(world.answer);
  CHECK(world.saved.empty());
}

}  // namespace
}  // namespace nokv::serve
