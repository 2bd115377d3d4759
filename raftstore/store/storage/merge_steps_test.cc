// Tests the rules of a merge, and the record of a region that takes part in one.
#include "raftstore/store/storage/merge_steps.h"

#include "engine/base/cluster_version.h"

#include <catch2/catch.hpp>

namespace nokv::store::merge_steps_test {
namespace {

using command::MergeStep;

RegionMeta Left() {
  RegionMeta region{Region{.id = 1, .end_key = "m", .epoch = {2, 3}, .peers = {{11, 1}, {12, 2}}}};
  region.gc_limit_ts = 9;
  region.gc_delete_ts = 5;
  return region;
}

RegionMeta Right() {
  RegionMeta region{Region{
      .id = 2, .start_key = "m", .end_key = "t", .epoch = {7, 1}, .peers = {{21, 1}, {22, 2}}}};
  region.gc_limit_ts = 8;
  region.gc_delete_ts = 6;
  return region;
}

RegionMeta Expecting() { return WithMergeStep(Left(), MergeStep::kExpect, Right()).value(); }

RegionMeta SealedRight() { return WithMergeStep(Right(), MergeStep::kSeal, Expecting()).value(); }

}  // namespace

TEST_CASE("a merged region has both ranges, a higher version and the higher limits", "[region]") {
  const RegionMeta merged = WithMergeStep(Expecting(), MergeStep::kAbsorb, SealedRight()).value();
  REQUIRE(ToString(merged) == "region 1 [, 74) epoch 9/3");
  REQUIRE(merged.gc_limit_ts == 9);
  REQUIRE(merged.gc_delete_ts == 6);
  REQUIRE_FALSE(merged.merge.has_value());
  REQUIRE(PartedHashOf(merged) == PartedHashOf(Left()));
  REQUIRE(PartedHashOf(SealedRight()) == PartedHashOf(Right()));
  REQUIRE(ProvesMerged(merged, SealedRight()));
  REQUIRE_FALSE(ProvesMerged(merged, Left()));
  REQUIRE_FALSE(ProvesMerged(WithSplit(merged, "m", 3).value().parent, SealedRight()));
}

TEST_CASE("no step of a cancelled merge counts for the next one", "[region]") {
  const RegionMeta cancelled = WithMergeStep(Expecting(), MergeStep::kCancel).value();
  REQUIRE_FALSE(WithMergeStep(cancelled, MergeStep::kAbsorb, SealedRight()).has_value());
  const RegionMeta closed = WithMergeStep(cancelled, MergeStep::kClose).value();
  REQUIRE(closed.epoch.version == Left().epoch.version + 1);
  const RegionMeta resumed = WithMergeStep(SealedRight(), MergeStep::kResume).value();
  const RegionMeta again = WithMergeStep(closed, MergeStep::kExpect, resumed).value();
  REQUIRE_FALSE(WithMergeStep(again, MergeStep::kAbsorb, SealedRight()).has_value());
  REQUIRE_FALSE(WithMergeStep(resumed, MergeStep::kSeal, Expecting()).has_value());
  REQUIRE(WithMergeStep(resumed, MergeStep::kSeal, again).has_value());
}

TEST_CASE("steps of a merge that are out of order have no effect", "[region]") {
  REQUIRE_FALSE(WithMergeStep(Right(), MergeStep::kExpect, Left()).has_value());
  REQUIRE_FALSE(WithMergeStep(Left(), MergeStep::kExpect).has_value());
  REQUIRE_FALSE(WithMergeStep(Expecting(), MergeStep::kAbsorb, Right()).has_value());
  for (const MergeStep step : {MergeStep::kExpect, MergeStep::kResume, MergeStep::kClose}) {
    REQUIRE_FALSE(WithMergeStep(Expecting(), step, Right()).has_value());
  }
  RegionMeta moved = Right();
  ++moved.epoch.conf_version;
  REQUIRE_FALSE(WithMergeStep(moved, MergeStep::kSeal, Expecting()).has_value());
  REQUIRE(absl::IsFailedPrecondition(WithSplit(Expecting(), "f", 3).status()));
  const raft::ConfigChange change{.steps = {{raft::ConfigChange::Op::kRemove, 22}}};
  REQUIRE(absl::IsFailedPrecondition(WithChange(SealedRight(), change).status()));
}

TEST_CASE("the bytes of a region in a merge are these", "[region][format]") {
  RegionMeta plain = Expecting();
  plain.merge.reset();
  const std::string expected = "\x05" + Encode(plain, kMergesVersion).substr(1) +
                               "\x01\x02\x07\x01\x01m\x01t\x02\x15\x01\x01\x16\x02\x01";
  REQUIRE(Encode(Expecting(), kMergesVersion) == expected);
  for (const RegionMeta& region : {Expecting(), SealedRight()}) {
    REQUIRE(DecodeRegionMeta(Encode(region, kMergesVersion)).value() == region);
  }
  for (size_t size = 0; size < expected.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeRegionMeta(expected.substr(0, size)).status()));
  }
}

}  // namespace nokv::store::merge_steps_test
