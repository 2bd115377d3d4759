// The commands `nokv store`, which show, check, drain and remove the stores of a running cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/store_text.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

using pd::v1::StatusResponse;

constexpr absl::Duration kDrainPause = absl::Seconds(1);
constexpr int kCountRetriesMax = 4;
constexpr int kOrderPausesMax = 45;  // PD gives up an order earlier.

// If the number of replicas doesn't change for this many pauses, the command prints what PD is
// waiting for.
constexpr int kPausesUntilReason = 10;

// For 2.5 s after its last report, PD takes a killed store for a running one.
constexpr absl::Duration kStopConfirmPause = absl::Seconds(3);
constexpr absl::Duration kStopPause = absl::Milliseconds(250);
constexpr absl::Duration kStopProgressPause = absl::Seconds(5);

struct StoreFlags : PdFlags {
  uint64_t store = 0;
  bool no_wait = false;
  bool cancel = false;
  std::optional<std::string> wait;
};

absl::Status ListStores(const StoreFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  const auto status = pd->Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest());
  if (!status.ok()) return WithPdHint(status.status());
  if (flags.json) {
    PrintLine(JsonText(StoreListJson(*status)));
  } else {
    Print(StoreListText(*status));
  }
  return absl::OkStatus();
}

absl::Status SetIntent(PdCaller& pd, uint64_t store, pd::v1::StoreIntent intent) {
  pd::v1::SetStoreIntentRequest request;
  request.set_store_id(store);
  request.set_intent(intent);
  Retry retry(SystemClock(), {.pause = kDrainPause, .retries_max = kOrderPausesMax});
  absl::Status status;
  do {
    status = pd.Call(&pd::PdClient::SetStoreIntent, request).status();
  } while (absl::IsResourceExhausted(status) && retry.Pause());
  if (absl::IsNotFound(status)) return WithHint(status, "`nokv store list` shows all stores");
  return WithPdHint(status);
}

// Returns the number of replicas on the store, or Unavailable if the store is not in PD's status.
// PD updates its status once a second. So a store is missing for a moment if it is new, or if PD
// was restarted.
absl::StatusOr<uint64_t> CountReplicas(PdCaller& pd, uint64_t store) {
  const absl::StatusOr<StatusResponse> status =
      pd.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest());
  if (!status.ok()) return WithPdHint(status.status());
  const pd::v1::StoreStatus* const found = FindStore(*status, store);
  if (found == nullptr) {
    return UnavailableError("PD does not know the state of store {} yet", store);
  }
  return found->peers();
}

absl::StatusOr<uint64_t> AwaitCount(PdCaller& pd, uint64_t store) {
  Retry retry(SystemClock(), {.pause = kDrainPause, .retries_max = kCountRetriesMax});
  while (true) {
    absl::StatusOr<uint64_t> count = CountReplicas(pd, store);
    if (!absl::IsUnavailable(count.status()) || !retry.Pause()) return count;
  }
}

void PrintProgress(const std::string& text) {
  std::fputs(("nokv: " + text + "\n").c_str(), stderr);
}

void PrintObstacles(PdCaller& pd) {
  const auto diagnosis = pd.Call(&pd::PdClient::Diagnose, pd::v1::DiagnoseRequest());
  if (!diagnosis.ok()) return PrintProgress("PD does not answer");
  PrintProgress(diagnosis->repair_explanation());
  auto status = pd.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest());
  if (!status.ok()) return;
  status->clear_repairs_wait_for();  // It repeats the explanation.
  for (const auto& finding : health::StalledTaskFindings(*status)) PrintProgress(finding.text);
  for (const auto& finding : health::FaultsOf(*status).findings) PrintProgress(finding.text);
}

// Waits until the store has no replicas left. Continues to wait if PD is restarted.
absl::Status AwaitEmpty(PdCaller& pd, uint64_t store, uint64_t left) {
  int pauses = 0;  // Number of pauses since the last change.
  Retry retry(SystemClock(), {.pause = kDrainPause});
  while (left > 0 && retry.Pause()) {
    const absl::StatusOr<uint64_t> now = CountReplicas(pd, store);
    if (!now.ok() && !absl::IsUnavailable(now.status()) &&
        !absl::IsDeadlineExceeded(now.status())) {
      return now.status();
    }
    if (now.ok() && *now != left) {
      left = *now;
      pauses = 0;
      PrintProgress(fmt::format("store {}: {} left", store, Counted(left, "replica", "replicas")));
    } else if (++pauses % kPausesUntilReason == 0) {
      PrintObstacles(pd);
    }
  }
  return absl::OkStatus();
}

void PrintStore(const StoreFlags& flags, std::string_view state, uint64_t replicas,
                const std::string& text) {
  if (!flags.json) return PrintLine(text);
  const nlohmann::ordered_json out = {
      {"store_id", flags.store}, {"state", state}, {"replicas", replicas}};
  PrintLine(JsonText(out));
}

absl::Status Decommission(const StoreFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  RETURN_IF_ERROR(
      SetIntent(*pd, flags.store,
                flags.cancel ? pd::v1::STORE_INTENT_SERVING : pd::v1::STORE_INTENT_DRAINING));
  ASSIGN_OR_RETURN(const uint64_t left, AwaitCount(*pd, flags.store));
  const std::string replicas = Counted(left, "replica", "replicas");
  if (flags.cancel) {
    PrintStore(flags, "serving", left,
               fmt::format("store {} serves again, with {}", flags.store, replicas));
    return absl::OkStatus();
  }
  if (flags.no_wait && left > 0) {
    PrintStore(flags, "draining", left,
               fmt::format("store {} is draining: {} left; `nokv store list` shows the progress",
                           flags.store, replicas));
    return absl::OkStatus();
  }
  if (left > 0) PrintProgress(fmt::format("store {}: {} left", flags.store, replicas));
  RETURN_IF_ERROR(AwaitEmpty(*pd, flags.store, left));
  PrintStore(
      flags, "draining", 0,
      fmt::format("store {0} has no replicas left: stop it, then run `nokv store forget {0}`",
                  flags.store));
  return absl::OkStatus();
}

absl::Status Forget(const StoreFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  RETURN_IF_ERROR(SetIntent(*pd, flags.store, pd::v1::STORE_INTENT_TOMBSTONE));
  PrintStore(flags, "removed", 0,
             fmt::format("store {} is removed; its ID can't be used again", flags.store));
  return absl::OkStatus();
}

// Asks twice before it returns "safe", so that no earlier failure of a store is overlooked.
absl::StatusOr<pd::v1::StoreStopResponse> AskToStop(PdCaller& pd, uint64_t store) {
  pd::v1::StoreStopRequest request;
  request.set_store_id(store);
  auto answer = pd.Call(&pd::PdClient::CheckStoreStop, request);
  if (answer.ok() && answer->is_safe()) {
    SystemClock().SleepFor(kStopConfirmPause);
    answer = pd.Call(&pd::PdClient::CheckStoreStop, request);
  }
  if (answer.ok()) return answer;
  if (absl::IsNotFound(answer.status())) {
    return WithHint(answer.status(), "`nokv store list` shows all stores");
  }
  return WithPdHint(answer.status());
}

// Asks until the store is safe to stop, or until `wait` is over. Returns the last answer. Continues
// to ask while PD restarts or elects a leader.
absl::StatusOr<pd::v1::StoreStopResponse> AwaitSafeToStop(PdCaller& pd, uint64_t store,
                                                          absl::Duration wait) {
  absl::Duration progress_due;
  for (Retry retry(SystemClock(), {.pause = kStopPause, .timeout = wait});; retry.Pause()) {
    auto answer = AskToStop(pd, store);
    const absl::Duration waited = retry.elapsed();
    const bool may_change = answer.ok() ? !answer->is_safe() : absl::IsUnavailable(answer.status());
    if (!may_change || waited >= wait) return answer;
    if (waited >= progress_due) {
      progress_due = waited + kStopProgressPause;
      const std::string_view error = StdView(answer.status().message());
      PrintProgress(
          fmt::format("waiting: {}", answer.ok() ? Escape(answer->explanation())
                                                 : std::string(error.substr(0, error.find('\n')))));
    }
  }
}

absl::Status CheckSafeToStop(const StoreFlags& flags) {
  absl::Duration wait;
  if (flags.wait.has_value()) {
    ASSIGN_OR_RETURN(wait, TimeOf("--wait", *flags.wait));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  ASSIGN_OR_RETURN(const pd::v1::StoreStopResponse answer, AwaitSafeToStop(*pd, flags.store, wait));
  const std::string verdict = StopVerdict(flags.store, answer);
  if (flags.json) {
    PrintLine(JsonText(StopJson(flags.store, answer)));
  } else {
    Print(answer.is_safe() ? verdict + "\n" : RegionsAtRiskText(answer));
  }
  if (answer.is_safe()) return absl::OkStatus();
  std::fflush(stdout);  // The table comes before the error, also in a pipe.
  return WithHint(
      FailedPreconditionError("{}", verdict),
      flags.wait.has_value()
          ? "keep it running; the time of --wait is over, and `nokv status` shows what is wrong"
          : "keep it running; with `--wait 10m` this command waits until it is safe");
}

void AddStoreArgument(CLI::App& command, StoreFlags& flags) {
  command.add_option("store", flags.store, "ID of the store")
      ->required()
      ->check(CheckWhole)
      ->type_name("");
}

}  // namespace

void AddStore(CLI::App& app, Action& chosen) {
  CLI::App& store =
      *app.add_subcommand("store", "Show, check and remove the stores of a running cluster");
  store.require_subcommand(1);
  const auto flags = std::make_shared<StoreFlags>();
  AddPdCommand(store, chosen, flags,
               {.name = "list",
                .description = "Show each store's state, place and number of replicas",
                .example = "nokv store list --pd-addr 127.0.0.1:2379"},
               ListStores);
  CLI::App& safe_to_stop = AddPdCommand(
      store, chosen, flags,
      {.name = "safe-to-stop",
       .description = "Say whether a store can stop now without a region losing its majority. The "
                      "exit code is 1 if it can't",
       .example = "nokv store safe-to-stop 3 --wait 10m"},
      CheckSafeToStop);
  AddStoreArgument(safe_to_stop, *flags);
  safe_to_stop
      .add_option_function<std::string>(
          "--wait", [flags](const std::string& time) { flags->wait = time; },
          "Wait up to this time until the store can stop")
      ->type_name("TIME");
  CLI::App& decommission =
      AddPdCommand(store, chosen, flags,
                   {.name = "decommission",
                    .description = "Move all replicas of a store to other stores, and wait until "
                                   "that is done. Ending the command does not stop the move",
                    .example = "nokv store decommission 3"},
                   Decommission);
  AddStoreArgument(decommission, *flags);
  decommission.add_flag("--no-wait", flags->no_wait, "Return as soon as the move has begun");
  decommission.add_flag("--cancel", flags->cancel, "Keep the store after all");
  CLI::App& forget = AddPdCommand(
      store, chosen, flags,
      {.name = "forget",
       .description = "Remove a store without replicas for good. Its ID can't be used again",
       .example = "nokv store forget 3"},
      Forget);
  AddStoreArgument(forget, *flags);
}

}  // namespace nokv::cli
