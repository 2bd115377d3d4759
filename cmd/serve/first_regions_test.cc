#include "cmd/serve/first_regions.h"

#include "lib/region/region_proto.h"

#include <catch2/catch.hpp>

namespace nokv::serve {
namespace {

using Catch::Contains;

Region Wanted() {
  return {.id = 3,
          .start_key = "k",
          .end_key = "p",
          .peers = {{31, 1, PeerRole::kVoter}, {32, 2, PeerRole::kVoter}}};
}

absl::Status CheckBeside(const Region& known) {
  pd::v1::ScanRegionsResponse neighbours;
  *neighbours.add_routes()->mutable_region() = ToProto(known);
  return CheckNew(Wanted(), neighbours);
}

bool HasChangedTo(const Region& known) {
  pd::v1::ScanRegionsResponse neighbours;
  *neighbours.add_routes()->mutable_region() = ToProto(known);
  return HasChanged(Wanted(), neighbours);
}

}  // namespace

TEST_CASE("a new region is asked for by its keys", "[serve]") {
  const pd::v1::ScanRegionsRequest request = NeighboursOf(Wanted(), 7);
  REQUIRE(request.cluster_id() == 7);
  REQUIRE(request.start_key() == "k");
  REQUIRE(request.end_key() == "p");
}

TEST_CASE("a new region is made if PD knows it, or knows nothing of its keys", "[serve]") {
  REQUIRE(CheckNew(Wanted(), {}).ok());
  REQUIRE(CheckBeside(Wanted()).ok());
}

TEST_CASE("a new region that is another one to PD is refused with both", "[serve]") {
  Region known = Wanted();
  std::string words;
  SECTION("other bounds") { known.end_key = "q", words = "region 3 [6b, 71) epoch 1/1"; }
  SECTION("other peers") { known.peers[1].store = 4, words = "32 on store 4"; }
  SECTION("another role") {
    known.peers[1].role = PeerRole::kLearner, words = "learner 32 on store 2";
  }
  SECTION("another id") { known.id = 4, words = "region 4 [6b, 70)"; }
  const absl::Status refused = CheckBeside(known);
  REQUIRE(absl::IsFailedPrecondition(refused));
  const std::string text(StdView(refused.message()));
  REQUIRE_THAT(text, Contains("region 3 [6b, 70) epoch 1/1, peers 31 on store 1, 32 on store 2"));
  REQUIRE_THAT(text, Contains(words));
  REQUIRE_THAT(text, Contains("start the store again with the file"));
}

TEST_CASE("a region whose peers have changed since is not made again", "[serve]") {
  REQUIRE_FALSE(HasChanged(Wanted(), {}));
  REQUIRE_FALSE(HasChangedTo(Wanted()));
  Region known = Wanted();
  known.epoch.conf_version = 2;
  known.peers[1] = {33, 3, PeerRole::kVoter};
  REQUIRE(HasChangedTo(known));
  known.end_key = "q";  // As with another topology file.
  REQUIRE_FALSE(HasChangedTo(known));
}

TEST_CASE("a late store does not make a region that has split or merged", "[serve]") {
  Region known = Wanted();
  known.epoch.version = 2;
  SECTION("split") { known.end_key = "m"; }
  SECTION("merged into its left neighbour") { known.id = 2, known.start_key = "a"; }
  REQUIRE(HasChangedTo(known));
}

TEST_CASE("a store asks PD about regions that it lacks only at its first start", "[serve]") {
  OwnRegions own;
  CHECK(StepFor(Wanted(), own) == FirstStep::kAskPd);
  own.present = {{.id = 2, .end_key = "k"}};  // A crash has interrupted the first start.
  CHECK(StepFor(Wanted(), own) == FirstStep::kAskPd);
  own.is_admitted = true;
  CHECK(StepFor(Wanted(), own) == FirstStep::kSkip);
  own.present[0].end_key = "p";  // As with another topology file.
  CHECK(StepFor(Wanted(), own) == FirstStep::kAskPd);
  own.present[0].epoch.version = 2;  // After a merge.
  CHECK(StepFor(Wanted(), own) == FirstStep::kSkip);
}

TEST_CASE("a region of the store is compared with the file unless it has changed", "[serve]") {
  OwnRegions own{.present = {Wanted()}};
  CHECK(StepFor(Wanted(), own) == FirstStep::kCompare);
  own.present[0].end_key = "m";
  own.present[0].epoch.version = 2;
  CHECK(StepFor(Wanted(), own) == FirstStep::kSkip);
  own.present.clear();
  own.moved.insert(Wanted().id);
  CHECK(StepFor(Wanted(), own) == FirstStep::kSkip);
}

TEST_CASE("an answer of PD that is no region is an error", "[serve][hostile]") {
  pd::v1::ScanRegionsResponse neighbours;
  neighbours.add_routes();
  REQUIRE(absl::IsInvalidArgument(CheckNew(Wanted(), neighbours)));
}

}  // namespace nokv::serve
