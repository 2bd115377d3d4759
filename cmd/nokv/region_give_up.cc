// `nokv region give-up`: replaces a region that has lost all its replicas by an empty one.
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_routes.h"
#include "cmd/nokv/region_text.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "ops/topology/key_text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <memory>
#include <optional>
#include <string>

namespace nokv::cli {
namespace {

constexpr int kGiveUpPauseMs = 250;
constexpr RetryLimits kGiveUpRetries{.pause = absl::Milliseconds(kGiveUpPauseMs),
                                     .retries_max = 45'000 / kGiveUpPauseMs};

struct GiveUpFlags : PdFlags {
  uint64_t region = 0;
  std::optional<std::string> hole = {};
  bool is_confirmed = false;
};

// Repeats the call until PD has decided, and returns the empty region.
absl::StatusOr<meta::v1::Region> AskToGiveUp(PdCaller& pd, pd::v1::GiveUpRegionRequest& request,
                                             Retry& retry) {
  for (;; request.set_waited_ms(request.waited_ms() + kGiveUpPauseMs)) {
    const auto answer = pd.Call(&pd::PdClient::GiveUpRegion, request);
    if (!answer.ok()) return WithPdHint(answer.status());
    if (answer->awaited().empty()) return answer->empty_region();
    if (request.waited_ms() == 2'000) std::fputs((answer->awaited() + "\n").c_str(), stderr);
    if (!retry.Pause()) {
      return WithHint(UnavailableError("nothing was changed: {}", answer->awaited()),
                      "other stores still hear it; repair its connection to PD");
    }
  }
}

absl::Status AwaitEmptyRegion(PdCaller& pd, const meta::v1::Region& region) {
  const auto has_leader = [&] {
    const auto routes = ListRoutes(pd, region.start_key(), 1);
    return routes.ok() && !routes->empty() && routes->front().leader_peer_id() != 0;
  };
  if (Retry(SystemClock(), kGiveUpRetries).Until(has_leader)) return absl::OkStatus();
  return WithHint(UnavailableError("the keys are given up, but store {} has not created region {}",
                                   region.peers(0).store_id(), region.id()),
                  "PD keeps asking it; read its log, and upgrade it if it runs an older program");
}

absl::Status GiveUpLostRegion(const GiveUpFlags& flags) {
  if ((flags.region != 0) == flags.hole.has_value()) {
    return WithHint(InvalidArgumentError("name either a region or a key with --key"),
                    "`nokv status` names the regions without a leader");
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  pd::v1::GiveUpRegionRequest request;
  request.set_region_id(flags.region);
  if (flags.hole.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_key(), BoundFromText(*flags.hole));
  } else {
    RETURN_IF_ERROR(WithPdHint(FindRoute(*pd, flags.region, *request.mutable_key()).status()));
  }
  request.set_is_dry_run(true);
  Retry retry(SystemClock(), kGiveUpRetries);
  ASSIGN_OR_RETURN(const meta::v1::Region lost, AskToGiveUp(*pd, request, retry));
  const std::string start = config::KeyToText(lost.start_key());
  const std::string end = config::KeyToText(lost.end_key());
  const std::string warning = fmt::format(
      "All keys from {} up to {} will be lost, even if their stores return.\n",
      lost.start_key().empty() ? "the start" : start, lost.end_key().empty() ? "the end" : end);
  std::fputs(warning.c_str(), flags.json ? stderr : stdout);
  if (!flags.is_confirmed) RETURN_IF_ERROR(AskForYes("Give up these keys?"));
  request.set_is_dry_run(false);
  ASSIGN_OR_RETURN(const meta::v1::Region empty, AskToGiveUp(*pd, request, retry));
  RETURN_IF_ERROR(AwaitEmptyRegion(*pd, empty));
  const nlohmann::ordered_json out = {{"region_id", flags.region},
                                      {"start_key", start},
                                      {"end_key", end},
                                      {"new_region_id", empty.id()}};
  PrintLine(flags.json
                ? JsonText(out)
                : fmt::format("the empty region {} has this range now; remove the lost "
                              "stores with `nokv store decommission` and `nokv store forget`",
                              empty.id()));
  return absl::OkStatus();
}

}  // namespace

void AddRegionGiveUp(CLI::App& region, Action& chosen) {
  const auto flags = std::make_shared<GiveUpFlags>();
  CLI::App& command = AddPdCommand(
      region, chosen, flags,
      {.name = "give-up",
       .description = "Replace a region by an empty one, after all its stores were lost for good",
       .example = "nokv region give-up 7"},
      GiveUpLostRegion);
  command.add_option("region", flags->region, "ID of the region")->check(CheckWhole)->type_name("");
  command.add_option("--key", flags->hole, "A lost key, if PD knows no region for it")
      ->type_name("KEY");
  command.add_flag("--yes", flags->is_confirmed, "Don't ask for confirmation");
}

}  // namespace nokv::cli
