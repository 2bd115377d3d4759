#include "pd/monitor/crowded_places.h"

#include "pd/monitor/test_cluster.h"

#include <catch2/catch.hpp>

namespace nokv::pd::crowded_places_test {

TEST_CASE("a zone or host with a majority is found if there are others", "[pd][zones]") {
  const bool is_zone = GENERATE(true, false);
  ReportedCluster world(4);
  world.AddRegion({1, 2, 3});
  world.AddRegion({1, 2, 4});
  world.AddRegion({1});
  world.AddRegion({1, 2, 3, 4});
  CrowdedPlaces places(/*page_regions=*/2);
  const auto found = [&](const std::vector<std::string>& names) {
    for (auto& [id, store] : world.stores) {
      (is_zone ? store.location.zone : store.location.host) = names[id - 1];
    }
    world.PassSeconds(1);
    for (int page = 0; page < 2; ++page) places.Observe(world.cluster);
    std::string text;
    for (const CrowdedPlace& place : places.latest()) {
      CHECK(place.is_zone == is_zone);
      text += fmt::format("{}:{} ", place.name, place.regions);
    }
    return text;
  };
  CHECK(found({"a", "b", "c", "a"}) == "a:2 ");
  CHECK(found({"a", "a", "b", "b"}) == "a:3 b:1 ");
  CHECK(found({"a", "b", "c", "d"}).empty());
  CHECK(found({"a", "a", "a", "a"}).empty());
  CHECK(found({"", "", "a", "b"}).empty());
}

}  // namespace nokv::pd::crowded_places_test
