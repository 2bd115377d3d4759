#include "gateway/server/handovers.h"

#include <catch2/catch.hpp>

namespace nokv::server {
namespace {

TEST_CASE("a client is delayed until all clients that it has woken are done", "[server]") {
  Handovers handovers;
  CHECK(handovers.Begin(1, {2, 3}, 0) == 1);
  CHECK(handovers.IsDelayed(1));
  CHECK(handovers.End(1) == std::nullopt);
  CHECK(handovers.End(2) == std::nullopt);
  CHECK(handovers.End(3) == 1);
  CHECK_FALSE(handovers.IsDelayed(1));
  CHECK(handovers.End(3) == std::nullopt);
}

TEST_CASE("the first client of a chain waits for its end", "[server]") {
  Handovers handovers;
  handovers.Begin(1, {2}, 0);
  CHECK(handovers.Begin(2, {3, 1}, 0) == 1);
  CHECK(handovers.End(2) == std::nullopt);
  CHECK_FALSE(handovers.IsDelayed(2));
  CHECK(handovers.End(3) == 1);
}

TEST_CASE("a delay has a limit", "[server]") {
  Handovers handovers;
  handovers.Begin(1, {2}, 5);
  CHECK(handovers.TakeLate(Handovers::kNanosMax + 4).empty());
  CHECK(handovers.TakeLate(Handovers::kNanosMax + 5) == std::vector<uint64_t>{1});
  CHECK_FALSE(handovers.IsDelayed(1));
  CHECK(handovers.End(2) == std::nullopt);
}

TEST_CASE("a delay passes to the client that runs in the place of a woken one", "[server]") {
  Handovers handovers;
  handovers.Begin(9, {2}, 0);
  CHECK(handovers.Pass(2, 1, 0) == std::nullopt);
  CHECK(handovers.IsDelayed(9));
  CHECK(handovers.End(1) == 9);
  CHECK(handovers.Pass(2, 1, 0) == std::nullopt);
  CHECK_FALSE(handovers.IsDelayed(2));
}

}  // namespace
}  // namespace nokv::server
