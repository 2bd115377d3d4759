#include "cmd/nokv/store_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::store_text_test {
namespace {

TEST_CASE("a store's row shows its state, place and replicas", "[cli]") {
  pd::v1::StatusResponse status;
  pd::v1::StoreStatus& up = *status.add_stores();
  up.mutable_store()->set_id(1);
  up.mutable_store()->set_address("a:1");
  up.mutable_store()->set_state(meta::v1::STORE_STATE_UP);
  up.mutable_location()->set_zone("east");
  up.mutable_location()->set_host("h1");
  up.mutable_stats()->set_available_bytes(3ull << 30);
  up.set_leaders(4);
  up.set_peers(12);
  pd::v1::StoreStatus& draining = *status.add_stores();
  draining.mutable_store()->set_id(2);
  draining.mutable_store()->set_address("b:1");
  draining.mutable_store()->set_state(meta::v1::STORE_STATE_DRAINING);
  draining.set_is_silent(true);
  REQUIRE(StoreListText(status) ==
          "STORE  ADDRESS  STATE             ZONE  RACK  HOST  DISK FREE  LEADERS  REPLICAS\n"
          "    1  a:1      up                east        h1      3.0 GiB        4        12\n"
          "    2  b:1      draining, silent                            ?        0         0\n");
  REQUIRE(StoreListJson(status)["stores"][0]["zone"] == "east");
  REQUIRE(FindStore(status, 2)->store().address() == "b:1");
  REQUIRE(FindStore(status, 3) == nullptr);
}

TEST_CASE("a store that is not safe to stop is shown with the first regions at risk", "[cli]") {
  pd::v1::StoreStopResponse answer;
  answer.set_explanation("store 2 is silent\x1b");
  CHECK(StopVerdict(1, answer) == "store 1 is not safe to stop: store 2 is silent\\x1b");
  CHECK(RegionsAtRiskText(answer).empty());

  answer.set_regions_at_risk(500);
  pd::v1::RegionAtRisk& region = *answer.add_at_risk();
  region.set_region_id(7);
  region.set_voters(5);
  region.add_silent_store_ids(2);
  region.add_silent_store_ids(4);
  CHECK(RegionsAtRiskText(answer) ==
        "REGION AT RISK  VOTERS  SILENT STORES  STORES BEHIND\n"
        "             7       5  2, 4           -\n"
        "and 499 more\n");
  CHECK(StopJson(1, answer)["at_risk"][0].dump() ==
        R"({"region_id":7,"voters":5,"silent_store_ids":[2,4],"behind_store_ids":[]})");
}

}  // namespace
}  // namespace nokv::cli::store_text_test
