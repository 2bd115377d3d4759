#include "cmd/serve/round_executor.h"

#include <catch2/catch.hpp>

namespace nokv::serve {
namespace {

TEST_CASE("rounds leave the poller while they are long, and come back", "[serve]") {
  ManualClock clock;
  RoundExecutor rounds(std::make_unique<ManualExecutor>(), std::make_unique<ManualExecutor>(),
                       clock);
  const auto count_long = [&](int count, absl::Duration each) {
    int on_own_thread = 0;
    for (int i = 0; i < count; ++i) {
      rounds.Submit(Priority::kHigh, [&] { clock.Advance(each); });
      if (rounds.for_long().HelpOnce()) {
        ++on_own_thread;
      } else {
        REQUIRE(rounds.for_short().HelpOnce());
      }
    }
    return on_own_thread;
  };
  CHECK(count_long(100, absl::Microseconds(200)) == 0);
  CHECK(count_long(100, absl::Milliseconds(10)) > 95);
  CHECK(count_long(100, absl::Microseconds(200)) < 15);
  CHECK(count_long(1, absl::Minutes(1)) == 0);  // A pause of the process.
  CHECK(count_long(100, absl::Microseconds(200)) < 5);
}

}  // namespace
}  // namespace nokv::serve
