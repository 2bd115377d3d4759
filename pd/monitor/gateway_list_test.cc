#include "pd/monitor/gateway_list.h"

#include <catch2/catch.hpp>

namespace nokv::pd::gateway_list_test {
namespace {

TEST_CASE("a gateway is listed until it leaves, is replaced, or is long silent", "[pd][gateways]") {
  ManualClock clock;
  GatewayList list(clock);
  const GatewayReport old{.process = 1, .address = "b:1", .host = "x"};
  const GatewayReport other{.process = 2, .address = "b:1", .host = "y"};
  for (const GatewayReport& report : {old, other, GatewayReport{.process = 3, .address = "a:1"}}) {
    REQUIRE(list.Note(report).ok());
  }
  clock.Advance(absl::Seconds(7));
  REQUIRE(list.Note({.process = 4, .address = "b:1", .host = "x"}).ok());
  list.Forget(old);
  list.Forget(other);
  const std::vector<GatewayStatus> gateways = list.List();
  REQUIRE(gateways.size() == 2);
  REQUIRE((gateways[0].is_silent && gateways[0].silent_ms == 7'000));
  REQUIRE((!gateways[1].is_silent && gateways[1].report.process == 4));
  clock.Advance(absl::Seconds(293));
  REQUIRE(list.List().size() == 1);
}

TEST_CASE("the list of gateways and their reports are bounded", "[pd][gateways]") {
  ManualClock clock;
  GatewayList list(clock);
  for (const GatewayReport& report :
       {GatewayReport{.address = "a:1"}, GatewayReport{.process = 1},
        GatewayReport{.process = 1, .address = std::string(257, 'a')},
        GatewayReport{.process = 1, .address = "a:1", .host = std::string(129, 'h')}}) {
    REQUIRE(absl::IsInvalidArgument(list.Note(report)));
  }
  const std::string whole(255, 'p');
  REQUIRE(list.Note({.process = 1, .address = "0", .problem = whole + "\xc3\xa4"}).ok());
  REQUIRE(list.List()[0].report.problem == whole);

  clock.Advance(absl::Seconds(1));
  for (size_t i = 1; i < kGatewaysMax; ++i) {
    REQUIRE(list.Note({.process = 1, .address = std::to_string(i)}).ok());
  }
  REQUIRE(absl::IsResourceExhausted(list.Note({.process = 1, .address = "new"})));
  REQUIRE(list.Note({.process = 2, .address = "5"}).ok());
  clock.Advance(absl::Seconds(6));
  REQUIRE(list.Note({.process = 1, .address = "new"}).ok());
  REQUIRE(list.List().size() == kGatewaysMax);
  REQUIRE(list.List()[0].report.address == "1");
}

}  // namespace
}  // namespace nokv::pd::gateway_list_test
