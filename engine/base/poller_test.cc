#include "engine/base/poller.h"

#include <catch2/catch.hpp>

namespace nokv::poller_test {
namespace {

constexpr uint32_t kProcessors = 2;
constexpr uint32_t kWaiters = 16;  // Each may poll for 800 us.

struct Disk {
  ManualClock clock;
  Poller poller{clock, kProcessors};
  absl::Duration yield = absl::Microseconds(100);
  int polls = 0;  // Of the last wait.

  bool Await(absl::Duration latency, uint32_t waiters = kWaiters) {
    polls = 0;
    return poller.Await(waiters, [&] {
      clock.Advance(yield);
      return polls++ * yield >= latency;
    });
  }

  // Returns how many of the waits polled.
  int AwaitMany(int waits, absl::Duration latency) {
    int polled = 0;
    for (int i = 0; i < waits; ++i) {
      Await(latency);
      polled += polls > 0 ? 1 : 0;
    }
    return polled;
  }
};

constexpr absl::Duration kFast = absl::Microseconds(100);
constexpr absl::Duration kSlow = absl::Milliseconds(5);

TEST_CASE("threads poll only if several share each processor", "[base][poller]") {
  Disk disk;
  for (const uint32_t waiters : {0, 1, 7, 1000}) {
    CHECK_FALSE(disk.Await(kFast, waiters));
    CHECK(disk.polls == 0);
  }
  CHECK(disk.Await(kFast, 8));
  CHECK_FALSE(Poller(disk.clock, 0).Await(kWaiters, [] { return true; }));
}

TEST_CASE("a long wait stops polling at its limit", "[base][poller]") {
  Disk disk;
  CHECK_FALSE(disk.Await(kSlow));
  CHECK(disk.polls == 9);
}

TEST_CASE("polling goes on after short stalls of the disk", "[base][poller]") {
  Disk disk;
  for (int stall = 0; stall < 30; ++stall) {
    REQUIRE(disk.AwaitMany(kWaiters, kSlow) == kWaiters);
    REQUIRE(disk.AwaitMany(20, kFast) == 20);
  }
}

TEST_CASE("few waits poll while that is in vain, and all do afterwards", "[base][poller]") {
  Disk disk;
  SECTION("the disk is slow") { CHECK(disk.AwaitMany(50'000, kSlow) < 750); }
  SECTION("other work gets a time slice for each yield") {
    disk.yield = absl::Milliseconds(3);
    CHECK(disk.AwaitMany(50'000, kFast) < 300);
  }
  disk.yield = kFast;
  disk.AwaitMany(Poller::kWaitsWithoutPolling, absl::ZeroDuration());
  CHECK(disk.AwaitMany(100, kFast) == 100);
}

}  // namespace
}  // namespace nokv::poller_test
