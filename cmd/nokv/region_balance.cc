// `nokv region balance`, `pause`, `resume` and `replicas`: show and change how PD places replicas.
#include "cmd/nokv/balance_text.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/pd_member_text.h"
#include "ops/daemon/flags.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace nokv::cli {
namespace {

// As in pd.proto.
constexpr uint64_t kCopyRateMin = 1 << 20;
constexpr int kCopiesMax = 16;
constexpr int kReplicasMax = 9;
constexpr uint32_t kUsualReplicas = 3;

struct BalanceFlags : PdFlags {
  std::optional<std::string> copy_rate = {};
  std::optional<uint32_t> copies = {};
  std::optional<uint32_t> replicas = {};
  bool is_confirmed = false;
};

absl::StatusOr<uint64_t> CopyRateOf(const std::string& text) {
  if (text == "default") return uint64_t{0};
  const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(text);
  if (bytes.ok() && *bytes >= kCopyRateMin) return *bytes;
  return WithHint(InvalidArgumentError("--copy-rate {} is not a size of at least 1MiB", text),
                  "write bytes a second, such as 64MiB, or `default`; `nokv region pause` stops "
                  "balancing");
}

absl::Status SetPaused(const BalanceFlags& flags, bool is_paused) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  pd::v1::SetSchedulingRequest request;
  request.set_is_paused(is_paused);
  const absl::StatusOr<pd::v1::Scheduling> scheduling =
      pd->Call(&pd::PdClient::SetScheduling, std::move(request));
  if (!scheduling.ok()) return WithPdHint(scheduling.status());
  flags.json ? PrintLine(JsonText(SchedulingJson(*scheduling)))
             : Print(SchedulingText(*scheduling));
  return absl::OkStatus();
}

absl::Status PauseBalancing(const BalanceFlags& flags) { return SetPaused(flags, true); }

absl::Status ResumeBalancing(const BalanceFlags& flags) { return SetPaused(flags, false); }

absl::Status ShowBalancing(const BalanceFlags& flags) {
  pd::v1::SetSchedulingRequest request;
  if (flags.copy_rate.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t rate, CopyRateOf(*flags.copy_rate));
    request.set_copy_bytes_per_second(rate);
  }
  if (flags.copies.has_value()) request.set_copies_max(*flags.copies);
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  const absl::StatusOr<pd::v1::Scheduling> scheduling =
      pd->Call(&pd::PdClient::SetScheduling, std::move(request));
  if (!scheduling.ok()) return WithPdHint(scheduling.status());
  // The settings may have changed already, so a failure of this call must not fail the command.
  const absl::StatusOr<pd::v1::DiagnoseResponse> diagnosis =
      pd->Call(&pd::PdClient::Diagnose, pd::v1::DiagnoseRequest());
  const std::string explanation = diagnosis.ok() ? diagnosis->balance_explanation() : std::string();
  if (flags.json) {
    nlohmann::ordered_json out = SchedulingJson(*scheduling);
    out["explanation"] = explanation;
    PrintLine(JsonText(out));
  } else {
    Print(SchedulingText(*scheduling));
    if (!explanation.empty()) PrintLine(explanation);
  }
  return absl::OkStatus();
}

absl::Status CheckMembersKnowReplicas(PdCaller& pd) {
  const absl::StatusOr<pd::v1::MembersResponse> view =
      pd.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest());
  if (!view.ok()) return WithPdHint(view.status());
  if (view->members().empty()) {
    return WithHint(UnavailableError("this PD belongs to no cluster yet"),
                    "give another member with --pd-addr");
  }
  const uint64_t member = MemberWithoutReplicasSetting(*view);
  if (member == 0) return absl::OkStatus();
  return WithHint(
      FailedPreconditionError("PD member {} may be too old to read this setting", member),
      "upgrade and start all members, and run this command as an administrator");
}

absl::Status ConfirmIfFewer(PdCaller& pd, uint32_t replicas) {
  const auto now = pd.Call(&pd::PdClient::SetScheduling, pd::v1::SetSchedulingRequest());
  if (!now.ok()) return WithPdHint(now.status());
  if (replicas >= (now->replicas() == 0 ? kUsualReplicas : now->replicas())) {
    return absl::OkStatus();
  }
  fmt::print(stderr, "PD will remove replicas until each region has {}, of which {} may fail.\n",
             replicas, (replicas - 1) / 2);
  return AskForYes("Lower the number of replicas?");
}

absl::Status ShowReplicas(const BalanceFlags& flags) {
  pd::v1::SetSchedulingRequest request;
  if (flags.replicas.has_value()) request.set_replicas(*flags.replicas);
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  if (request.replicas() != 0) {
    RETURN_IF_ERROR(CheckMembersKnowReplicas(*pd));
    if (!flags.is_confirmed) RETURN_IF_ERROR(ConfirmIfFewer(*pd, request.replicas()));
  }
  const absl::StatusOr<pd::v1::Scheduling> now =
      pd->Call(&pd::PdClient::SetScheduling, std::move(request));
  if (!now.ok()) return WithPdHint(now.status());
  if (flags.replicas.has_value() && now->replicas() != *flags.replicas) {
    return WithHint(FailedPreconditionError("PD is too old for this setting"),
                    "upgrade all its members");
  }
  if (flags.json) {
    const nlohmann::ordered_json out = {{"replicas", now->replicas()},
                                        {"regions_with_too_few", now->regions_with_too_few()},
                                        {"regions_with_too_many", now->regions_with_too_many()}};
    PrintLine(JsonText(out));
    return absl::OkStatus();
  }
  PrintLine(
      now->replicas() == 0
          ? "replicas of each region: not set, so each keeps its number, usually three"
          : fmt::format("replicas of each region: {}, of which {} may fail once it has them all",
                        now->replicas(), (now->replicas() - 1) / 2));
  PrintLine(fmt::format("regions with too few: {}, with too many: {}", now->regions_with_too_few(),
                        now->regions_with_too_many()));
  return absl::OkStatus();
}

}  // namespace

void AddRegionBalance(CLI::App& region, Action& chosen) {
  const auto flags = std::make_shared<BalanceFlags>();
  CLI::App& balance = AddPdCommand(region, chosen, flags,
                                   {.name = "balance",
                                    .description = "Show how PD rebalances, splits and merges "
                                                   "regions, and limit the rate of Raft snapshots",
                                    .example = "nokv region balance --copy-rate 64MiB --copies 4"},
                                   ShowBalancing);
  balance
      .add_option("--copy-rate", flags->copy_rate,
                  "Bytes a second for all Raft snapshots to one store: at least 1MiB, or `default`")
      ->type_name("BYTES");
  balance.add_option("--copies", flags->copies, "Number of Raft snapshots to one store at a time")
      ->check(CLI::Range(1, kCopiesMax))
      ->type_name("N");
  AddPdCommand(
      region, chosen, flags,
      {.name = "pause",
       .description =
           "Pause rebalancing: moves, merges and splits by load. Repairs and other splits go on",
       .example = "nokv region pause"},
      PauseBalancing);
  AddPdCommand(region, chosen, flags,
               {.name = "resume",
                .description = "Resume rebalancing: moves, merges and splits by load",
                .example = "nokv region resume"},
               ResumeBalancing);
  CLI::App& replicas = AddPdCommand(
      region, chosen, flags,
      {.name = "replicas",
       .description = "Show or set the replication factor: the number of replicas of each region",
       .example = "nokv region replicas 5"},
      ShowReplicas);
  replicas.add_flag("--yes", flags->is_confirmed, "Lower the number without confirmation");
  replicas.add_option("number", flags->replicas, "1 to 9, or 0 to let each region keep its number")
      ->check(CLI::Range(0, kReplicasMax))
      ->type_name("");
}

}  // namespace nokv::cli
