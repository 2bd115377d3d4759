#include "cmd/nokv/balance_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::balance_text_test {
namespace {

TEST_CASE("the settings of balancing are shown as sentences", "[cli]") {
  pd::v1::Scheduling scheduling;
  scheduling.set_copies_max(4);
  scheduling.set_region_bytes(256 << 20);
  scheduling.set_merge_after_ms(3'600'000);
  CHECK(SchedulingText(scheduling) ==
        "balancing is on\n"
        "each store receives up to 4 copies at a time, at its default rate\n"
        "regions split above 256.0 MiB, and don't merge for 1h after a split\n");
  scheduling.set_is_paused(true);
  scheduling.set_copy_bytes_per_second(64 << 20);
  scheduling.set_merge_after_ms(0);
  CHECK_THAT(SchedulingText(scheduling), Catch::Contains("is paused") &&
                                             Catch::Contains("64.0 MiB a second") &&
                                             Catch::Contains("never merge"));
}

TEST_CASE("the progress of balancing is shown only if there is some", "[cli]") {
  pd::v1::BalanceStatus balance;
  CHECK(BalanceText(balance).empty());
  balance.set_running_moves(2);
  balance.set_bytes_to_move(3ull << 30);
  balance.set_moves(1);
  balance.set_moved_bytes(1 << 20);
  CHECK(BalanceText(balance) ==
        "the stores are not even yet: 2 moves are running, about 3.0 GiB left to move\n"
        "since PD's start: 0 splits, 0 merges, 1 move of 1.0 MiB, 0 leader transfers\n");
  CHECK(BalanceJson(balance)["running_moves"].get<int>() == 2);
}

}  // namespace
}  // namespace nokv::cli::balance_text_test
