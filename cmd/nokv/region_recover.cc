// `nokv region recover`: forms new groups from the replicas of one stopped store, for regions that
// have permanently lost the majority of their stores.
#include "cmd/config/key_text.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_text.h"
#include "cmd/text/text.h"
#include "raftstore/store/storage/ident.h"
#include "raftstore/store/storage/recover_region.h"
#include "region/region_proto.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unistd.h>
#include <vector>

namespace nokv::cli {
namespace {

constexpr const char* kRecoverRules =
    "Writes that only the lost stores had will be missing. It is not known whether there are any.\n"
    "Recover a region only if the majority of its stores is lost for good, and on one store only:\n"
    "two stores that recover the same region continue with different data.\n";

constexpr const char* kRecoverWithoutPd =
    "nokv: add --pd-addr if PD runs. Only PD knows whether a replica has missed a split or a "
    "merge.\n";

struct RecoverFlags : PdFlags {
  std::vector<uint64_t> regions;
  bool takes_all = false;
  bool is_confirmed = false;

  // PD may be lost too, so the command asks it only on request.
  bool names_pd() const { return !pd_address.empty() || !config.empty(); }
};

bool MayRecover(const store::Survivor& survivor) {
  return survivor.refusal.empty() && !survivor.is_alone();
}

// Returns the regions chosen with --region, or all regions. Changes nothing in the directory.
absl::StatusOr<std::vector<store::Survivor>> ReadSurvivors(const RecoverFlags& flags,
                                                           uint64_t& cluster_id) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(flags.workdir));
  ASSIGN_OR_RETURN(std::vector<store::Survivor> all, store::ListSurvivors(*db));
  ASSIGN_OR_RETURN(const std::optional<store::Ident> ident, store::ReadIdent(*db));
  cluster_id = ident.has_value() ? ident->cluster_id : 0;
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

// Gives a refusal to the survivors that PD knows to be outdated. Returns PD's regions for the keys
// of the others.
absl::StatusOr<std::vector<Region>> RefuseOutdated(const RecoverFlags& flags, uint64_t cluster_id,
                                                   std::vector<store::Survivor>& survivors) {
  std::vector<Region> all_known;
  if (!flags.names_pd()) return all_known;
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> driver, ConnectToPd(flags));
  for (store::Survivor& survivor : survivors) {
    if (!MayRecover(survivor)) continue;
    pd::v1::ScanRegionsRequest request;
    request.set_cluster_id(cluster_id);
    request.set_start_key(survivor.region.start_key);
    request.set_end_key(survivor.region.end_key);
    const absl::StatusOr<pd::v1::ScanRegionsResponse> page =
        driver->Call(&pd::PdClient::ScanRegions, request);
    if (!page.ok()) return WithPdHint(page.status());
    std::vector<Region> known;
    for (const pd::v1::Route& route : page->routes()) known.push_back(FromProto(route.region()));
    const absl::Status status = store::CheckNotOutdated(survivor, known);
    if (status.ok()) {
      all_known.insert(all_known.end(), known.begin(), known.end());
      continue;
    }
    if (survivor.is_in_refused_directory) return status;  // It is recovered only as a whole.
    survivor.refusal = std::string(StdView(status.message()));
  }
  return all_known;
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
      if (survivor.is_in_refused_directory) {
        remarks += "  --all removes this replica, because the directory is an old copy\n";
      }
    }
  }
  if (survivors.front().is_in_refused_directory) {
    remarks +=
        "PD has refused this directory as an old copy. To use it nevertheless, recover all\n"
        "regions with --all. Do this only if no other store has their data.\n";
  }
  const bool has_work = std::any_of(survivors.begin(), survivors.end(), MayRecover);
  return table.ToString() + remarks + (has_work ? kRecoverRules : "");
}

absl::Status ConfirmRecovery(size_t count) {
  if (isatty(STDIN_FILENO) == 0) {
    return WithHint(FailedPreconditionError("nothing was changed: there is no terminal to ask for "
                                            "confirmation"),
                    "check the list of regions, then add --yes");
  }
  std::fputs(fmt::format("Recover {} on this store? Type yes to continue: ",
                         Counted(count, "region", "regions"))
                 .c_str(),
             stderr);
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "yes" ? absl::OkStatus() : FailedPreconditionError("nothing was changed");
}

absl::Status WriteRecovery(const RecoverFlags& flags, const std::set<RegionId>& regions,
                           const std::vector<Region>& known) {
  if (!flags.is_confirmed) RETURN_IF_ERROR(ConfirmRecovery(regions.size()));
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenWritable(flags.workdir, IfMissing::kFail));
  return store::FormNewGroups(*db, regions, known);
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
  uint64_t cluster_id = 0;
  ASSIGN_OR_RETURN(std::vector<store::Survivor> survivors, ReadSurvivors(flags, cluster_id));
  ASSIGN_OR_RETURN(const std::vector<Region> known, RefuseOutdated(flags, cluster_id, survivors));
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
  if (!flags.names_pd() && !regions.empty()) std::fputs(kRecoverWithoutPd, stderr);
  if (flags.regions.empty() && !flags.takes_all) {
    if (flags.json) PrintLine(JsonText(SurvivorsJson(survivors, false)));
    std::fputs("nothing was changed: choose regions with --region ID, or all with --all\n", stderr);
    return absl::OkStatus();
  }
  const absl::Status written =
      regions.empty() ? absl::OkStatus() : WriteRecovery(flags, regions, known);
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
          "Address of PD, which knows whether a replica is outdated. Default: from the topology "
          "file, else PD is not asked");
  AddWorkdirFlag(command, *flags);
  command.add_option("--region", flags->regions, "Only this region; can be repeated")
      ->check(CheckWhole)
      ->allow_extra_args(false)
      ->type_name("ID");
  command.add_flag("--all", flags->takes_all, "All regions of the store");
  command.add_flag("--yes", flags->is_confirmed, "Don't ask for confirmation");
}

}  // namespace nokv::cli
