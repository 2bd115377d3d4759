// The commands `nokv region` that show and change the replicas of regions in a running cluster. The
// others are in the files region_*.cc.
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
#include <string>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

using pd::v1::Route;

constexpr absl::Duration kPollPause = absl::Milliseconds(500);
constexpr absl::Duration kElectionTimeMax = absl::Seconds(10);
// PD gives up an order earlier than this.
constexpr absl::Duration kOrderTimeMax = absl::Seconds(45);

struct RegionFlags : PdFlags {
  uint64_t region = 0;
  uint64_t store = 0;
  uint64_t limit = 1'000;
  bool no_wait = false;
  bool is_for_good = false;
};

absl::Status List(const RegionFlags& flags) {
  ASSIGN_OR_RETURN(const std::string start, BoundFromText(flags.key));
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  const absl::StatusOr<std::vector<Route>> routes = ListRoutes(*pd, start, flags.limit);
  if (!routes.ok()) return WithPdHint(routes.status());
  const bool has_more = !routes->empty() && routes->size() == flags.limit &&
                        !routes->back().region().end_key().empty();
  const std::string next =
      has_more ? config::KeyToText(routes->back().region().end_key()) : std::string();
  if (flags.json) {
    nlohmann::ordered_json out = RegionsJson(*routes);
    out["more"] = has_more;
    if (has_more) out["next_start"] = next;
    PrintLine(JsonText(out));
    return absl::OkStatus();
  }
  Print(RegionsText(*routes));
  if (has_more) {
    std::fflush(stdout);
    const std::string advice = fmt::format(
        "nokv: there are more regions: continue with --start '{}', or use --limit 0\n", next);
    std::fputs(advice.c_str(), stderr);
  }
  return absl::OkStatus();
}

// Returns the state of the region's replica on a store. Empty if there is none.
std::string StateOn(const Route& route, uint64_t store) {
  for (int i = 0; i < route.region().peers_size(); ++i) {
    if (route.region().peers(i).store_id() == store) return std::string(ReplicaState(route, i));
  }
  return {};
}

// The state in which a change is complete, and the message that is then printed.
struct Goal {
  bool (*is_reached)(const Route& route, uint64_t store);
  const char* result;  // "region 1 has a replica on store 4"
};

// Waits until the region has reached the goal. Gives up after kOrderTimeMax without progress: the
// state of the replica has not changed, and it is not catching up.
absl::Status Await(const RegionFlags& flags, PdCaller& pd, const Goal& goal) {
  std::string start_key;
  std::string state;
  Retry retry(SystemClock(), {.pause = kPollPause, .timeout = kOrderTimeMax});
  for (;;) {
    const absl::StatusOr<Route> route = FindRoute(pd, flags.region, start_key);
    if (!route.ok()) return WithPdHint(route.status());
    if (goal.is_reached(*route, flags.store)) return absl::OkStatus();
    const std::string now = StateOn(*route, flags.store);
    const bool is_copying = now == "catching up";
    if (now != state || is_copying) retry.NoteProgress();
    if (now != state && !now.empty() && now != "voter") {
      std::fputs(
          fmt::format("nokv: the replica on store {} is now: {}\n", flags.store, now).c_str(),
          stderr);
    }
    state = now;
    if (!retry.Pause()) {
      return WithHint(UnavailableError("region {} has not carried out the change", flags.region),
                      "check its state with `nokv region list`, then try again");
    }
  }
}

// Requests the change from PD. A region can have only one change at a time, and PD also moves
// leaders itself. So this function first waits for a change in progress, or for an election.
absl::Status Begin(PdCaller& pd, const pd::v1::ChangeRegionRequest& request) {
  Retry retry(SystemClock(), {.pause = kPollPause, .timeout = kOrderTimeMax});
  for (;;) {
    const absl::Status begun = pd.Call(&pd::PdClient::ChangeRegion, request).status();
    const bool has_no_leader = absl::IsAborted(begun);
    if (!has_no_leader && !absl::IsResourceExhausted(begun)) return WithPdHint(begun);
    if ((has_no_leader && retry.elapsed() > kElectionTimeMax) || !retry.Pause()) return begun;
  }
}

absl::Status ChangeAndWait(const RegionFlags& flags, pd::v1::ChangeRegionRequest request,
                           const Goal& goal) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  request.set_region_id(flags.region);
  RETURN_IF_ERROR(Begin(*pd, request));
  if (!flags.no_wait) RETURN_IF_ERROR(Await(flags, *pd, goal));
  if (flags.json) {
    const nlohmann::ordered_json out = {
        {"region_id", flags.region}, {"store_id", flags.store}, {"is_complete", !flags.no_wait}};
    PrintLine(JsonText(out));
  } else if (flags.no_wait) {
    PrintLine(fmt::format("the change of region {} has begun; `nokv region list` shows its state",
                          flags.region));
  } else {
    PrintLine(fmt::format(fmt::runtime(goal.result), flags.region, flags.store));
  }
  return absl::OkStatus();
}

absl::Status AddReplica(const RegionFlags& flags) {
  pd::v1::ChangeRegionRequest request;
  request.set_add_peer_to_store_id(flags.store);
  return ChangeAndWait(
      flags, std::move(request),
      {.is_reached = [](const Route& route,
                        uint64_t store) { return StateOn(route, store) == "voter"; },
       .result = "region {} has a replica on store {}"});
}

absl::Status RemoveReplica(const RegionFlags& flags) {
  pd::v1::ChangeRegionRequest request;
  request.set_remove_peer_from_store_id(flags.store);
  request.set_is_for_good(flags.is_for_good);
  return ChangeAndWait(
      flags, std::move(request),
      {.is_reached = [](const Route& route,
                        uint64_t store) { return StateOn(route, store).empty(); },
       .result = flags.is_for_good
                     ? "region {} has no replica on store {} any more"
                     : "region {} has no replica on store {} any more. If it has too few now, PD "
                       "adds one in 10 minutes"});
}

absl::Status Transfer(const RegionFlags& flags) {
  pd::v1::ChangeRegionRequest request;
  request.set_transfer_leader_to_store_id(flags.store);
  return ChangeAndWait(
      flags, std::move(request),
      {.is_reached = [](const Route& route, uint64_t store) { return LeaderStore(route) == store; },
       .result = "region {} is led by store {}"});
}

void AddChangeFlags(CLI::App& command, RegionFlags& flags) {
  command.add_option("region", flags.region, "ID of the region")
      ->required()
      ->check(CheckWhole)
      ->type_name("");
  command.add_option("store", flags.store, "ID of the store")
      ->required()
      ->check(CheckWhole)
      ->type_name("");
  command.add_flag("--no-wait", flags.no_wait, "Return as soon as the change has begun");
}

}  // namespace

void AddRegion(CLI::App& app, Action& chosen) {
  CLI::App& region = *app.add_subcommand(
      "region", "Show, split, rebalance, check and recover the regions of a cluster");
  region.require_subcommand(1);
  const auto flags = std::make_shared<RegionFlags>();
  CLI::App& list =
      AddPdCommand(region, chosen, flags,
                   {.name = "list",
                    .description = "Show each region's keys, size, leader and replicas",
                    .example = "nokv region list --pd-addr 127.0.0.1:2379"},
                   List);
  list.add_option("--start", flags->key, "Begin with the region of this key")->type_name("KEY");
  list.add_option("--limit", flags->limit, "Largest number of regions to show; 0 for all")
      ->capture_default_str()
      ->check(CheckWhole)
      ->type_name("N");
  AddRegionBoundaries(region, chosen);
  AddRegionBalance(region, chosen);
  AddChangeFlags(AddPdCommand(region, chosen, flags,
                              {.name = "add-peer",
                               .description = "Add a voting replica of a region on another store",
                               .example = "nokv region add-peer 1 4"},
                              AddReplica),
                 *flags);
  CLI::App& remove = AddPdCommand(
      region, chosen, flags,
      {.name = "remove-peer",
       .description = "Remove a region's replica from a store. After 10 minutes PD adds "
                      "one on another store if the region has too few",
       .example = "nokv region remove-peer 1 3"},
      RemoveReplica);
  AddChangeFlags(remove, *flags);
  remove.add_flag("--for-good", flags->is_for_good,
                  "The region needs one replica fewer from now on");
  AddChangeFlags(AddPdCommand(region, chosen, flags,
                              {.name = "transfer",
                               .description = "Let another store lead a region. For 10 minutes "
                                              "PD does not move the leader to balance the stores",
                               .example = "nokv region transfer 1 2"},
                              Transfer),
                 *flags);
  AddRegionCompare(region, chosen);
  AddRegionRecover(region, chosen);
  AddRegionGiveUp(region, chosen);
}

}  // namespace nokv::cli
