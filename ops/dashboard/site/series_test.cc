#include "ops/dashboard/site/series.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <cmath>

namespace nokv::site {
namespace {

TEST_CASE("a series shows missed steps and unknown values as gaps", "[site]") {
  Series series({"a", "b"});
  REQUIRE(series.ToJson(99'000, 60).dump() == R"({"at_ms":[],"series":{"a":[],"b":[]}})");
  series.Add(100'000, {1, std::nullopt});
  series.Add(105'900, {2, 0.5});
  series.Add(115'000, {3, 0});
  REQUIRE(series.ToJson(124'000, 60).dump() ==
          R"({"at_ms":[100000,105000,110000,115000],)"
          R"("series":{"a":[1,2,null,3],"b":[null,0.5,null,0]}})");
  REQUIRE(series.ToJson(131'000, 60)["series"]["a"].dump() == "[1,2,null,3,null,null]");
  REQUIRE(series.ToJson(115'000, 60, -7)["at_ms"].back() == 114'993);
}

TEST_CASE("a series keeps one hour, in order, whatever the clock does", "[site]") {
  Series series({"a"});
  uint64_t now_ms = 1'000'000'000;
  for (int i = 0; i < 1'000; ++i) series.Add(now_ms += Series::kStepMs, {i});
  REQUIRE(series.ToJson(now_ms, 60)["at_ms"].size() == 720);
  REQUIRE(series.ToJson(now_ms, 1)["series"]["a"].front() == 988);

  series.Add(now_ms -= 600'000, {1'000});
  REQUIRE(series.ToJson(now_ms, 1)["series"]["a"].front() == 989);
  REQUIRE(series.ToJson(now_ms, 1)["at_ms"].front() == now_ms - 55'000);

  series.Add(now_ms += 1'000'000'000'000, {1'001});
  REQUIRE(series.ToJson(now_ms, 60)["at_ms"].size() == 720);
  REQUIRE(series.ToJson(now_ms, 60)["series"]["a"].front().is_null());
}

TEST_CASE("numbers are rounded to 4 significant digits", "[site]") {
  REQUIRE(Rounded(0.00123456).dump() == "0.001235");
  REQUIRE(Rounded(12.3456).dump() == "12.35");
  REQUIRE(Rounded(-123'456).dump() == "-123500");
  REQUIRE(Rounded(NAN).is_null());
}

TEST_CASE("a percentile lies within its bucket", "[site]") {
  const std::vector<double> limits = {10, 20, 40};
  using Counts = std::vector<uint64_t>;
  REQUIRE(Percentile(limits, Counts{0, 0, 0, 0}, 0.5) == std::nullopt);
  REQUIRE(Percentile(limits, Counts{0, 8, 0, 0}, 0.5) == 15);
  REQUIRE(Percentile(limits, Counts{2, 0, 2}, 0.75) == 30);
  REQUIRE(Percentile(limits, Counts{1, 0, 0, 9}, 0.99) == 40);
}

}  // namespace
}  // namespace nokv::site
