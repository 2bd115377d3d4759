#include "pd/gc/gc_state.h"

#include "pd/timestamp.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

constexpr uint64_t kNowMs = 1'700'000'000'000;
constexpr uint64_t kSecond = 1000;
constexpr uint64_t kMinute = 60 * kSecond;

constexpr uint64_t At(uint64_t pd_ms) { return MakeTimestamp(pd_ms, 0); }

struct Span {
  uint64_t id = 0;
  const char* start = "";
  const char* end = "";
  uint64_t gc_limit_ts = 0;
  bool is_asleep = false;
};

RegionReport ReportOf(const Span& span) {
  return {.region = {.id = RegionId{span.id},
                     .start_key = span.start,
                     .end_key = span.end,
                     .epoch = {1, 1},
                     .peers = {{PeerId{10 + span.id}, StoreId{1}}}},
          .leader = PeerId{10 + span.id},
          .term = 1,
          .gc_limit_ts = span.gc_limit_ts,
          .is_asleep = span.is_asleep};
}

GcProgress ProgressOf(const std::vector<Span>& spans, uint64_t told_limit_ts = 0) {
  Cluster cluster{LivenessOptions()};
  for (const Span& span : spans) {
    REQUIRE(std::holds_alternative<Applied>(cluster.Apply(ReportOf(span))));
  }
  return GcProgressOf(cluster, told_limit_ts);
}

GcHold HoldAt(std::string name, uint64_t start_ts, uint64_t ttl_ms = kMinute) {
  return {.name = std::move(name), .start_ts = start_ts, .ttl_ms = ttl_ms};
}

TEST_CASE("a continuous backup's hold yields to its age and a full disk, but stays", "[pd][gc]") {
  GcState gc({.lag_ms = kMinute});
  const GcHold hold{.name = "nokv-follow/a", .start_ts = At(kNowMs), .ttl_ms = 60 * kMinute};
  REQUIRE(gc.Hold(hold, 0).value());
  gc.Advance(kNowMs + 30 * kMinute, {});
  REQUIRE(gc.limits().limit_ts == hold.start_ts);

  const bool is_full = GENERATE(false, true);
  const uint64_t later_ms = kNowMs + (is_full ? 31 : 61) * kMinute;
  gc.SetFullDisk(is_full, UINT64_MAX);
  gc.Advance(later_ms, {});
  CHECK(gc.limits().limit_ts >= At(later_ms - kMinute));
  gc.SetFullDisk(false, UINT64_MAX);
  gc.Advance(later_ms + 5 * kMinute, {});
  CHECK(gc.limits().limit_ts == At(later_ms + 4 * kMinute));

  CHECK(gc.Expire(10'000 * kMinute).empty());
  const GcHold other{.name = "nokv-follow/b", .start_ts = At(later_ms), .ttl_ms = kMinute};
  REQUIRE(gc.Hold(other, 0).value());
  CHECK(gc.StatusAt(later_ms).continuous_backups == std::vector<GcHold>{hold, other});
  CHECK(gc.StatusAt(later_ms).SlowestContinuousBackup() == hold);
  REQUIRE(gc.Hold({.name = hold.name}, 0).value());
  CHECK(gc.StatusAt(later_ms).SlowestContinuousBackup() == other);
}

TEST_CASE("a full disk leaves a continuous backup a minute to catch up", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kMinute});
  const GcHold hold{.name = "nokv-follow/a", .start_ts = At(kNowMs), .ttl_ms = 60 * kMinute};
  REQUIRE(gc.Hold(hold, 0).value());
  gc.SetFullDisk(true, UINT64_MAX);
  gc.Advance(kNowMs + kMinute, {});
  CHECK(gc.limits().limit_ts == hold.start_ts);
  gc.Advance(kNowMs + kMinute + kSecond, {});
  CHECK(gc.limits().limit_ts == At(kNowMs + 56 * kSecond));
}

TEST_CASE("the limit follows PD's time in steps of a tenth of the lag", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kMinute});
  gc.Advance(kNowMs, {});
  REQUIRE(gc.limits() == GcLimits{.limit_ts = At(kNowMs - 10 * kMinute)});
  gc.Advance(kNowMs + 59 * kSecond, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs - 10 * kMinute));
  gc.Advance(kNowMs + 60 * kSecond, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs - 9 * kMinute));
}

TEST_CASE("with a short lag the limit rises once a second", "[pd][gc]") {
  GcState gc({.lag_ms = 2 * kSecond});
  gc.Advance(kNowMs, {});
  gc.Advance(kNowMs + 999, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs - 2 * kSecond));
  gc.Advance(kNowMs + kSecond, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs - kSecond));
}

TEST_CASE("the limit never falls, whatever the clock and the lag do", "[pd][gc]") {
  GcState gc({.lag_ms = kMinute});
  gc.Advance(kNowMs, {});
  const GcLimits before = gc.limits();
  gc.Advance(kNowMs - 60 * kMinute, {});
  REQUIRE(gc.limits() == before);

  GcState longer({.lag_ms = 60 * kMinute});
  longer.Load(before, {}, 0);
  longer.Advance(kNowMs + kMinute, {});
  REQUIRE(longer.limits() == before);

  GcState early({.lag_ms = 60 * kMinute});
  early.Advance(kMinute, {});  // The clock is near 1970.
  REQUIRE(early.limits() == GcLimits{});
}

TEST_CASE("the oldest hold keeps the limit at its start until it expires", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kSecond});
  gc.Advance(kNowMs, {});
  REQUIRE(*gc.Hold(HoldAt("young", At(kNowMs) + 7), 0));
  REQUIRE(*gc.Hold(HoldAt("old", At(kNowMs) + 5), 0));
  gc.Advance(kNowMs + 5 * kMinute, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs) + 5);
  REQUIRE(gc.StatusAt(kNowMs + 5 * kMinute).held_by->name == "old");
  REQUIRE(gc.StatusAt(kNowMs + 5 * kMinute).limit_behind_ms == 5 * kMinute);

  REQUIRE(gc.Expire(kMinute - 1).empty());
  REQUIRE_FALSE(
      // The hold was only renewed, so nothing must be saved.
      *gc.Hold(HoldAt("young", At(kNowMs) + 7), kMinute - 1));
  REQUIRE(gc.Expire(kMinute) == std::vector<std::string>{"old"});
  REQUIRE(*gc.Hold({.name = "young"}, kMinute));  // Released.
  REQUIRE_FALSE(*gc.Hold({.name = "young"}, kMinute));
  REQUIRE(gc.holds().empty());
  gc.Advance(kNowMs + 5 * kMinute, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs + 5 * kMinute - 10 * kSecond));
  REQUIRE_FALSE(gc.StatusAt(kNowMs + 5 * kMinute).held_by.has_value());
}

TEST_CASE("a hold below the limit comes too late and changes nothing", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kSecond});
  REQUIRE(*gc.Hold(HoldAt("reader", At(kNowMs)), 0));
  gc.Advance(kNowMs + kMinute, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs));
  REQUIRE_FALSE(*gc.Hold(HoldAt("reader", At(kNowMs) - 1), 0));
  REQUIRE(gc.FindHold("reader")->start_ts == At(kNowMs));
  REQUIRE(*gc.Hold(HoldAt("other", At(kNowMs)), 0));  // A hold at the limit is still accepted.
}

TEST_CASE("holds are bounded in number, name and time", "[pd][gc]") {
  GcState gc({});
  const auto refuses = [&gc](const GcHold& hold) {
    return absl::IsInvalidArgument(gc.Hold(hold, 0).status());
  };
  REQUIRE(refuses(HoldAt("", 1)));
  REQUIRE(refuses(HoldAt(std::string(kGcHoldNameBytesMax + 1, 'x'), 1)));
  REQUIRE(refuses(HoldAt("a\nb", 1)));
  REQUIRE(refuses(HoldAt("x", 1, kGcHoldTtlMsMin - 1)));
  REQUIRE(refuses(HoldAt("x", 1, kGcHoldTtlMsMax + 1)));
  REQUIRE(gc.holds().empty());

  for (size_t i = 0; i < kGcHoldsMax; ++i) REQUIRE(gc.Hold(HoldAt(std::to_string(i), 1), 0).ok());
  REQUIRE(absl::IsResourceExhausted(gc.Hold(HoldAt("one more", 1), 0).status()));
  REQUIRE(*gc.Hold(HoldAt("0", 2), 0));  // Replacing a hold needs no additional space.
  REQUIRE(*gc.Hold({.name = "1"}, 0));
  REQUIRE(*gc.Hold(HoldAt("one more", 1), 0));
}

TEST_CASE("users can't use up the holds of others", "[pd][gc]") {
  GcState gc({});
  for (size_t i = 0; i < kUserHoldsMax; ++i) {
    REQUIRE(gc.Hold(HoldAt(fmt::format("nokv-user/{}/{}", i / kHoldsOfOneUserMax, i), 1), 0).ok());
  }
  REQUIRE(absl::IsResourceExhausted(gc.Hold(HoldAt("nokv-user/new/1", 1), 0).status()));
  for (size_t i = 0; i < kGcHoldsMax; ++i)
    REQUIRE(gc.Hold(HoldAt(fmt::format("user/a/{}", i), 1), 0).ok());
}

TEST_CASE("a loaded hold lives for its whole time again", "[pd][gc]") {
  GcState gc({});
  gc.Load({}, {HoldAt("reader", At(kNowMs))}, 5 * kMinute);
  REQUIRE(gc.Expire(6 * kMinute - 1).empty());
  REQUIRE(gc.Expire(6 * kMinute).size() == 1);
}

TEST_CASE("old versions are deleted below what all regions have done", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kSecond});
  gc.Advance(kNowMs, ProgressOf({{1, "", "m"}, {2, "m", ""}}));
  const uint64_t limit_ts = gc.limits().limit_ts;
  REQUIRE(gc.limits().delete_ts == 0);

  gc.Advance(kNowMs, ProgressOf({{1, "", "m", limit_ts}, {2, "m", "", limit_ts - 5}}));
  REQUIRE(gc.limits().delete_ts == limit_ts - 5);
  REQUIRE(gc.StatusAt(kNowMs).waits_for->region == RegionId{2});

  // After a restart of PD no region has reported yet. The delete limit doesn't fall, because stores
  // use it already.
  gc.Advance(kNowMs, ProgressOf({{1, "", "m"}, {2, "m", ""}}));
  REQUIRE(gc.limits().delete_ts == limit_ts - 5);

  // After PD's directory was lost, regions may report more than the limit.
  gc.Advance(kNowMs, ProgressOf({{1, "", "m", limit_ts + 9}, {2, "m", "", limit_ts + 9}}));
  REQUIRE(gc.limits() == GcLimits{.limit_ts = limit_ts, .delete_ts = limit_ts});
  REQUIRE_FALSE(gc.StatusAt(kNowMs).waits_for.has_value());
}

TEST_CASE("nothing is deleted while the region of some keys is unknown", "[pd][gc]") {
  const uint64_t done = At(kNowMs);
  const auto hole_behind = [](const std::vector<Span>& spans) -> std::optional<uint64_t> {
    const GcProgress progress = ProgressOf(spans);
    if (!progress.has_hole) return std::nullopt;
    REQUIRE(progress.done_ts == 0);
    return progress.region;
  };
  REQUIRE(hole_behind({}) == 0);
  REQUIRE(hole_behind({{1, "a", "", done}}) == 0);
  REQUIRE(hole_behind({{1, "", "m", done}}) == 1);
  REQUIRE(hole_behind({{1, "", "m", done}, {2, "n", "", done}}) == 1);
  REQUIRE_FALSE(hole_behind({{1, "", "m", done}, {2, "m", "", done}}).has_value());
  REQUIRE_FALSE(hole_behind({{1, "", "", done}}).has_value());
}

TEST_CASE("a hole appears and closes with the region that fills it", "[pd][gc]") {
  Cluster cluster{LivenessOptions()};
  const std::vector<Span> spans = {{1, "", "d", 7}, {2, "d", "m", 5}, {3, "m", "", 9}};
  for (const Span& span : spans) cluster.Apply(ReportOf(span));
  for (const Span& span : spans) {
    REQUIRE(cluster.RemoveRegion(RegionId{span.id}));
    REQUIRE(GcProgressOf(cluster, 0).has_hole);
    REQUIRE(GcProgressOf(cluster, 0).region == RegionId{span.id - 1});
    cluster.Apply(ReportOf(span));
    REQUIRE(GcProgressOf(cluster, 0).done_ts == 5);
    REQUIRE(GcProgressOf(cluster, 0).region == RegionId{2});
  }
}

TEST_CASE("a sleeping region counts with the limit that it gets when it wakes", "[pd][gc]") {
  REQUIRE(ProgressOf({{1, "", "", 5, true}}, 80).done_ts == 80);
  REQUIRE(ProgressOf({{1, "", "m", 5, true}, {2, "m", "", 70}}, 80).done_ts == 70);
  REQUIRE(ProgressOf({{1, "", "m", 5, true}, {2, "m", "", 90}}, 80).done_ts == 80);
  REQUIRE(ProgressOf({{1, "", "m", 5, true}}, 80).has_hole);
}

TEST_CASE("no late report lets a region sleep that may have locks", "[pd][gc]") {
  Cluster cluster{LivenessOptions()};
  RegionReport asleep = ReportOf({1, "", "", 5, true});
  asleep.sequence = 1;
  cluster.Apply(asleep);
  RegionReport awake = ReportOf({1, "", "", 5});
  awake.told_gc_limit_ts = 80;
  SECTION("of the same leader") { awake.sequence = 2; }
  SECTION("of a deposed leader") { awake.term = 2; }
  REQUIRE(std::get<Applied>(cluster.Apply(awake)).gc_limit_ts == 80);
  REQUIRE(std::holds_alternative<Stale>(cluster.Apply(asleep)));
  awake.told_gc_limit_ts = 90;
  cluster.Apply(awake);
  REQUIRE(GcProgressOf(cluster, 90).done_ts == 80);
}

TEST_CASE("a delete limit that does not move is noticed and explained", "[pd][gc]") {
  GcState gc({.lag_ms = 10 * kSecond});
  REQUIRE(gc.StatusAt(kNowMs).Explain() == "old versions are kept until the cluster has version 2");
  const GcProgress silent = ProgressOf({{1, "", "m", At(kNowMs)}, {2, "m", ""}});
  gc.Advance(kNowMs, silent);
  REQUIRE_FALSE(gc.StatusAt(kNowMs + 70 * kSecond).is_stalled());
  REQUIRE(gc.StatusAt(kNowMs + 71 * kSecond).is_stalled());
  REQUIRE(gc.StatusAt(kNowMs).Explain() ==
          "the GC limit is 10 s behind; nothing is deleted yet, until region 2 has resolved its "
          "locks below the limit");

  const uint64_t limit_ts = gc.limits().limit_ts;
  gc.Advance(kNowMs, ProgressOf({{1, "", "", limit_ts}}));
  REQUIRE(gc.StatusAt(kNowMs).Explain() == "the GC limit is 10 s behind");
  REQUIRE(gc.Hold(HoldAt("backup", limit_ts), 0).ok());
  gc.Advance(kNowMs + 5 * kMinute, {});
  REQUIRE(gc.StatusAt(kNowMs + 5 * kMinute).is_stalled());
  REQUIRE(
      gc.StatusAt(kNowMs + 5 * kMinute).Explain() ==
      fmt::format("the GC limit is 310 s behind, held back by 'backup' at timestamp {}", limit_ts));
}

TEST_CASE("a full disk shortens the lag, but not past a commit or a hold", "[pd][gc]") {
  GcState gc({});
  const auto limit_with = [&gc](uint64_t oldest_commit_ts) {
    gc.SetFullDisk(true, oldest_commit_ts);
    gc.Advance(kNowMs, {});
    return gc.limits().limit_ts;
  };
  REQUIRE(limit_with(0) == At(kNowMs - 10 * kMinute));
  REQUIRE(limit_with(At(kNowMs - 2 * kMinute)) == At(kNowMs - 2 * kMinute));
  REQUIRE(gc.Hold(HoldAt("export", At(kNowMs - kMinute)), 0).ok());
  REQUIRE(limit_with(At(kNowMs)) == At(kNowMs - kMinute));
  REQUIRE(gc.Hold(HoldAt("export", 0), 0).ok());
  REQUIRE(limit_with(At(kNowMs)) == At(kNowMs - 5 * kSecond));
  REQUIRE(gc.StatusAt(kNowMs).short_lag_ms == 5 * kSecond);

  gc.SetFullDisk(false, At(kNowMs + kMinute));
  gc.Advance(kNowMs + kMinute, {});
  REQUIRE(gc.limits().limit_ts == At(kNowMs - 5 * kSecond));
  REQUIRE(gc.StatusAt(kNowMs).short_lag_ms == 0);
}

}  // namespace
}  // namespace nokv::pd
