// `nokv region recover`: asks for new groups from the replicas of one stopped store, for regions
// that have permanently lost the majority of their stores.
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_text.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "ops/text/text.h"
#include "ops/topology/key_text.h"
#include "raftstore/store/recovery_call.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace nokv::cli {
namespace {

constexpr const char* kRecoverRules =
    "Writes that only the lost stores had will be missing. It is not known whether there are any.\n"
    "When the store starts, PD recovers only the regions whose majority is silent.\n";

struct RecoverFlags : PdFlags {
  std::vector<uint64_t> regions;
  bool takes_all = false;
  bool cancels = false;
  bool is_confirmed = false;

  // PD may be lost too, so the command asks it only on request.
  bool names_pd() const { return !pd_address.empty() || !config.empty(); }
};

bool MayRecover(const store::Survivor& survivor) {
  return survivor.refusal.empty() && !survivor.is_alone();
}

// Returns the regions chosen with --region, or all regions. Changes nothing in the directory.
absl::StatusOr<std::vector<store::Survivor>> ChooseSurvivors(const RecoverFlags& flags, DB& db) {
  ASSIGN_OR_RETURN(std::vector<store::Survivor> all, store::ListSurvivors(db));
  if (flags.regions.empty()) return all;
  std::vector<store::Survivor> chosen;
  for (const uint64_t id : std::set<uint64_t>(flags.regions.begin(), flags.regions.end())) {
    const auto found = std::find_if(all.begin(), all.end(), [id](const store::Survivor& survivor) {
      return survivor.region.id == id;
    });
    if (found == all.end()) {
      return WithHint(NotFoundError("{} has no region {}", flags.workdir, id),
                      "`nokv regions` lists the regions of a directory");
    }
    chosen.push_back(*found);
  }
  return chosen;
}

// Gives the survivors PD's refusal, if a dry run gets one soon. Stores report each second.
absl::Status AddRefusalOfPd(const RecoverFlags& flags, DB& db,
                            std::vector<store::Survivor>& survivors) {
  constexpr int kPauseMs = 250;
  constexpr int kRetriesMax = 3'000 / kPauseMs;
  std::set<RegionId> regions;
  for (const store::Survivor& survivor : survivors) {
    if (MayRecover(survivor)) regions.insert(survivor.region.id);
  }
  if (regions.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> driver, ConnectToPd(flags));
  ASSIGN_OR_RETURN(pd::v1::RecoverRegionsRequest request, store::RecoveryCallFor(db, regions));
  request.set_is_dry_run(true);
  Retry retry(SystemClock(), {.pause = absl::Milliseconds(kPauseMs), .retries_max = kRetriesMax});
  for (;; request.set_waited_ms(request.waited_ms() + kPauseMs)) {
    const auto answer = driver->Call(&pd::PdClient::RecoverRegions, request);
    if (!answer.ok()) return WithPdHint(answer.status());
    for (store::Survivor& survivor : survivors) {
      if (MayRecover(survivor)) survivor.refusal = store::WhyNotRecovered(*answer);
    }
    if (answer->awaited().empty() || !retry.Pause()) return absl::OkStatus();
  }
}

absl::StatusOr<std::vector<store::Survivor>> ReadSurvivors(const RecoverFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(flags.workdir));
  ASSIGN_OR_RETURN(std::vector<store::Survivor> survivors, ChooseSurvivors(flags, *db));
  if (flags.names_pd()) RETURN_IF_ERROR(AddRefusalOfPd(flags, *db, survivors));
  return survivors;
}

std::string SurvivorsText(const std::vector<store::Survivor>& survivors) {
  if (survivors.empty()) return "the store has no regions\n";
  TextTable table({{"REGION"},
                   {"START", Align::kLeft},
                   {"END", Align::kLeft},
                   {"VERSION"},
                   {"CONF_VERSION"},
                   {"PEERS", Align::kLeft},
                   {"LAST_TERM"},
                   {"LAST"},
                   {"APPLIED"}});
  std::string remarks;
  const bool has_work = std::any_of(survivors.begin(), survivors.end(), MayRecover);
  for (const store::Survivor& survivor : survivors) {
    const Region& region = survivor.region;
    table.AddRow({std::to_string(region.id), config::KeyToText(region.start_key),
                  config::KeyToText(region.end_key), std::to_string(region.epoch.version),
                  std::to_string(region.epoch.conf_version), PeersText(region),
                  std::to_string(survivor.last_term), std::to_string(survivor.last),
                  std::to_string(survivor.applied)});
    if (survivor.is_alone()) {
      remarks += fmt::format("region {} has no other peers: nothing to recover\n", region.id);
    } else if (!survivor.refusal.empty()) {
      remarks +=
          fmt::format("region {} can't be recovered here: {}\n", region.id, survivor.refusal);
      if (survivor.is_in_refused_directory && has_work) {
        remarks += "  --all removes this replica, because the directory is an old copy\n";
      }
    }
  }
  if (survivors.front().is_in_refused_directory) {
    remarks +=
        "PD has refused this directory as an old copy. To use it nevertheless, recover all\n"
        "regions with --all. Do this only if no other store has their data.\n";
  }
  return table.ToString() + remarks + (has_work ? kRecoverRules : "");
}

absl::Status WriteRecovery(const RecoverFlags& flags, const std::set<RegionId>& regions) {
  if (!flags.is_confirmed) {
    RETURN_IF_ERROR(AskForYes(
        fmt::format("Recover {} on this store?", Counted(regions.size(), "region", "regions"))));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenWritable(flags.workdir, IfMissing::kFail));
  return store::RequestRecovery(*db, regions);
}

absl::Status WithdrawRecovery(const RecoverFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenWritable(flags.workdir, IfMissing::kFail));
  ASSIGN_OR_RETURN(const bool is_cancelled, store::CancelRecovery(*db));
  const nlohmann::ordered_json out = {{"is_cancelled", is_cancelled}};
  PrintLine(flags.json     ? JsonText(out)
            : is_cancelled ? "the recovery is cancelled: start the store"
                           : "no recovery is waiting");
  return absl::OkStatus();
}

nlohmann::ordered_json SurvivorsJson(const std::vector<store::Survivor>& survivors,
                                     bool is_written) {
  nlohmann::ordered_json regions = nlohmann::ordered_json::array();
  for (const store::Survivor& survivor : survivors) {
    nlohmann::ordered_json out = RegionJson(survivor.region);
    out["last_term"] = survivor.last_term;
    out["last"] = survivor.last;
    out["applied"] = survivor.applied;
    out["is_recovered"] = is_written && MayRecover(survivor);
    out["refusal"] = nullptr;
    if (!survivor.refusal.empty()) out["refusal"] = survivor.refusal;
    regions.push_back(std::move(out));
  }
  return {{"regions", std::move(regions)}};
}

absl::Status RecoverRegions(const RecoverFlags& flags) {
  if (flags.cancels) return WithdrawRecovery(flags);
  ASSIGN_OR_RETURN(const std::vector<store::Survivor> survivors, ReadSurvivors(flags));
  std::set<RegionId> regions;
  size_t refused = 0;
  for (const store::Survivor& survivor : survivors) {
    if (MayRecover(survivor)) regions.insert(survivor.region.id);
    if (!survivor.refusal.empty()) ++refused;
  }
  // With --json, standard output contains only the JSON. But the user must see the regions before
  // the question.
  if (!flags.json) {
    Print(SurvivorsText(survivors));
    std::fflush(stdout);  // The question is printed to standard error.
  } else if (!flags.is_confirmed) {
    std::fputs(SurvivorsText(survivors).c_str(), stderr);
  }
  if (flags.regions.empty() && !flags.takes_all) {
    if (flags.json) PrintLine(JsonText(SurvivorsJson(survivors, false)));
    std::fputs("nothing was changed: choose regions with --region ID, or all with --all\n", stderr);
    return absl::OkStatus();
  }
  const absl::Status written = regions.empty() ? absl::OkStatus() : WriteRecovery(flags, regions);
  if (flags.json) {
    PrintLine(JsonText(SurvivorsJson(survivors, written.ok())));
  } else if (written.ok() && !regions.empty()) {
    PrintLine(
        fmt::format("recovered {}: start the store", Counted(regions.size(), "region", "regions")));
  }
  RETURN_IF_ERROR(written);
  if (refused == 0) return absl::OkStatus();
  return WithHint(FailedPreconditionError("{} can't be recovered from this store",
                                          Counted(refused, "region", "regions")),
                  "use another store that has a replica");
}

}  // namespace

void AddRegionRecover(CLI::App& region, Action& chosen) {
  const auto flags = std::make_shared<RecoverFlags>();
  CLI::App& command = AddPdCommand(
      region, chosen, flags,
      {.name = "recover",
       .description = "Let regions continue with only the replicas of one stopped store, after "
                      "the majority of their stores was lost for good",
       .example = "nokv region recover --workdir store-1 --pd-addr 127.0.0.1:2379 --region 3"},
      RecoverRegions);
  command.get_option("--pd-addr")
      ->description(
          "Address of PD, to learn now whether it would refuse. Default: from the topology "
          "file, else PD is not asked");
  AddWorkdirFlag(command, *flags);
  command.add_option("--region", flags->regions, "Only this region; can be repeated")
      ->check(CheckWhole)
      ->allow_extra_args(false)
      ->type_name("ID");
  command.add_flag("--all", flags->takes_all, "All regions of the store");
  command.add_flag("--cancel", flags->cancels, "Take back a recovery that PD has not accepted")
      ->excludes("--all", "--region");
  command.add_flag("--yes", flags->is_confirmed, "Don't ask for confirmation");
}

}  // namespace nokv::cli
