#include "cmd/nokv/balance_text.h"

#include "ops/text/text.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdint>

namespace nokv::cli {
namespace {

constexpr const char* kPausedLine = "balancing is paused; `nokv region resume` continues it\n";

}  // namespace

std::string SchedulingText(const pd::v1::Scheduling& scheduling) {
  const uint64_t rate = scheduling.copy_bytes_per_second();
  const absl::Duration merge_after =
      absl::Milliseconds(static_cast<int64_t>(scheduling.merge_after_ms()));
  const std::string merges =
      scheduling.merge_after_ms() == 0
          ? "never merge"
          : fmt::format("don't merge for {} after a split", absl::FormatDuration(merge_after));
  return fmt::format(
      "{}each store receives up to {} at a time, at {}\nregions split above {}, and {}\n",
      scheduling.is_paused() ? kPausedLine : "balancing is on\n",
      Counted(scheduling.copies_max(), "copy", "copies"),
      rate == 0 ? "its default rate" : HumanBytes(rate) + " a second in all",
      HumanBytes(scheduling.region_bytes()), merges);
}

nlohmann::ordered_json SchedulingJson(const pd::v1::Scheduling& scheduling) {
  return {{"is_paused", scheduling.is_paused()},
          {"copy_bytes_per_second", scheduling.copy_bytes_per_second()},
          {"copies_max", scheduling.copies_max()},
          {"region_bytes", scheduling.region_bytes()},
          {"merge_after_ms", scheduling.merge_after_ms()}};
}

std::string BalanceText(const pd::v1::BalanceStatus& balance) {
  std::string text = balance.scheduling().is_paused() ? kPausedLine : "";
  if (balance.running_moves() > 0 || balance.bytes_to_move() > 0) {
    text += fmt::format("the stores are not even yet: {} running, about {} left to move\n",
                        Counted(balance.running_moves(), "move is", "moves are"),
                        HumanBytes(balance.bytes_to_move()));
  }
  if (balance.splits() + balance.merges() + balance.moves() > 0) {
    text += fmt::format(
        "since PD's start: {}, {}, {} of {}, {}\n", Counted(balance.splits(), "split", "splits"),
        Counted(balance.merges(), "merge", "merges"), Counted(balance.moves(), "move", "moves"),
        HumanBytes(balance.moved_bytes()),
        Counted(balance.leader_transfers(), "leader transfer", "leader transfers"));
  }
  return text;
}

nlohmann::ordered_json BalanceJson(const pd::v1::BalanceStatus& balance) {
  nlohmann::ordered_json out = SchedulingJson(balance.scheduling());
  out["running_moves"] = balance.running_moves();
  out["bytes_to_move"] = balance.bytes_to_move();
  out["moved_bytes"] = balance.moved_bytes();
  out["moves"] = balance.moves();
  out["leader_transfers"] = balance.leader_transfers();
  out["splits"] = balance.splits();
  out["merges"] = balance.merges();
  return out;
}

}  // namespace nokv::cli
