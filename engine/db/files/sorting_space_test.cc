#include "engine/db/files/sorting_space.h"

#include <catch2/catch.hpp>

namespace nokv::sorting_space_test {
namespace {

constexpr uint64_t kLive = 1000;
constexpr uint64_t kDeadMax = 250;

uint64_t Allowed(SortingSpace& space, uint64_t waiting, uint64_t dead = 0) {
  space.Update({.live_bytes = kLive,
                .waiting_bytes = waiting,
                .dead_bytes = dead,
                .dead_bytes_max = kDeadMax});
  return space.allowed_bytes();
}

}  // namespace

TEST_CASE("old copies may stay while much of the data is being sorted", "[space]") {
  SortingSpace space;
  REQUIRE(Allowed(space, 600) == 600);
  for (uint64_t sorted = 100; sorted < 600; sorted += 100) {
    space.NoteSorted(100);
    REQUIRE(Allowed(space, 600 - sorted, sorted) == 600);
  }
  space.NoteSorted(100);
  REQUIRE(Allowed(space, 0, 600) == 0);
}

TEST_CASE("a few tables to sort get no additional space", "[space]") {
  SortingSpace space;
  REQUIRE(Allowed(space, 99) == 0);
  space.NoteSorted(99);
  REQUIRE(Allowed(space, 50) == 0);
  REQUIRE(Allowed(space, 100) == 100);  // What was sorted before doesn't count.
}

TEST_CASE("data that always needs sorting doesn't keep the space for ever", "[space]") {
  SortingSpace space;
  uint64_t dead = 0;
  int collections = 0;
  for (int i = 0; i < 100; ++i) {
    const uint64_t allowed = Allowed(space, 300, dead);
    REQUIRE(allowed <= kLive);
    if (dead <= kDeadMax + allowed) {  // Sorting and garbage collection never run together.
      space.NoteSorted(100);
      dead += 100;
      REQUIRE(dead <= kLive + kDeadMax + 100);
    } else {
      dead -= 50;
      ++collections;
    }
  }
  REQUIRE(collections > 20);
}

}  // namespace nokv::sorting_space_test
