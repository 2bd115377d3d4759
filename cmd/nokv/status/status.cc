#include "cmd/config/topology.h"
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/pd_member_text.h"
#include "cmd/nokv/status/status_text.h"
#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "proto/net/channel.h"
#include "security/users/refusal.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <grpc/support/time.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <grpcpp/channel.h>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr absl::Duration kConnectTimeMax = absl::Seconds(1);  // Timeout for connecting to a store.

// PD's address, and the stores in the topology file. The stores are used if PD can't be reached.
struct Places {
  std::string pd_address;
  std::vector<std::pair<uint64_t, std::string>> stores = {};
  net::Credentials credentials = {};
};

absl::StatusOr<Places> PlacesOf(const PdFlags& flags) {
  Places places;
  ASSIGN_OR_RETURN(places.pd_address, PdAddressOf(flags));
  ASSIGN_OR_RETURN(places.credentials, CredentialsOf(flags.credentials, flags.config));
  if (flags.config.empty()) return places;
  ASSIGN_OR_RETURN(const config::Topology topology,
                   config::LoadFile(vfs::PosixFileSystem(), flags.config));
  const config::Scope scope =
      flags.scope == "docker" ? config::Scope::kDocker : config::Scope::kHost;
  for (const config::Store& store : topology.stores) {
    places.stores.emplace_back(store.id, store.At(scope).addr);
  }
  return places;
}

// Finds out which stores accept connections. Connects to all of them at the same time.
std::vector<bool> Connect(const Places& places, absl::Duration timeout) {
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (const auto& [id, address] : places.stores) {
    channels.push_back(net::NewChannel(address, {.credentials = places.credentials}));
    channels.back()->GetState(/*try_to_connect=*/true);
  }
  const gpr_timespec deadline =
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                   gpr_time_from_millis(absl::ToInt64Milliseconds(timeout), GPR_TIMESPAN));
  std::vector<bool> are_up;
  for (const auto& channel : channels) are_up.push_back(channel->WaitForConnected(deadline));
  return are_up;
}

// If PD doesn't serve, prints its members and which stores accept connections. Nothing else is
// known.
void PrintWithoutPd(const PdFlags& flags, const Places& places,
                    const std::vector<std::string>& problems,
                    const pd::v1::MembersResponse& members, absl::Duration timeout) {
  const std::vector<bool> are_up = Connect(places, timeout);
  if (flags.json) {
    Json out = {
        {"is_well", false},
        {"problems", problems},
        {"pd",
         {{"address", places.pd_address}, {"is_up", false}, {"members", MembersJson(members)}}},
        {"stores", Json::array()}};
    for (size_t i = 0; i < are_up.size(); ++i) {
      out["stores"].push_back({{"id", places.stores[i].first},
                               {"address", places.stores[i].second},
                               {"state", are_up[i] ? "answers" : "silent"}});
    }
    return PrintLine(JsonText(out));
  }
  for (const std::string& problem : problems) PrintLine("PROBLEM: " + problem);
  if (members.members_size() > 1) Print("\n" + MembersText(members));
  if (places.stores.empty()) return;
  TextTable table({{"STORE"}, {"ADDRESS", Align::kLeft}, {"STATE", Align::kLeft}});
  for (size_t i = 0; i < are_up.size(); ++i) {
    table.AddRow({std::to_string(places.stores[i].first), places.stores[i].second,
                  are_up[i] ? "answers" : "silent"});
  }
  Print("\n" + table.ToString());
}

struct PdAnswers {
  absl::StatusOr<pd::v1::StatusResponse> status;
  pd::v1::MembersResponse members = {};  // Empty if no member answers, or if PD is too old.
  bool is_reached = false;               // A member has answered, perhaps without a leader.
};

PdAnswers AskPd(const Places& places, absl::Duration timeout) {
  PdCaller caller(places.pd_address, timeout, places.credentials);
  const auto first = caller.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest());
  if (!first.ok() && !absl::IsUnimplemented(first.status())) return {.status = first.status()};
  PdAnswers answers{.status = caller.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest())};
  if (!first.ok()) return answers;
  answers.is_reached = true;
  answers.members = *first;
  if (answers.status.ok() == (first->leader_id() != 0)) return answers;
  // An election has begun or ended in between.
  answers.members =
      caller.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest()).value_or(*first);
  return answers;
}

absl::Status ShowStatus(const PdFlags& flags) {
  ASSIGN_OR_RETURN(const absl::Duration timeout, TimeOf("--timeout", flags.timeout));
  ASSIGN_OR_RETURN(const Places places, PlacesOf(flags));
  const auto [status, members, is_reached] = AskPd(places, timeout);
  if (users::IsRefusal(status.status())) return status.status();
  if (absl::IsUnimplemented(status.status())) {
    return UnimplementedError(
        "the program at {} does not support `nokv status`\nif it is a store, correct --pd-addr; if "
        "PD has an older version, upgrade it first: see docs/upgrade.md",
        places.pd_address);
  }
  if (!status.ok() && is_reached) {
    std::vector<std::string> problems = MemberProblems(members);
    problems.insert(problems.begin(), "PD does not serve, so nothing can be written");
    PrintWithoutPd(flags, places, problems, members, std::min(timeout, kConnectTimeMax));
    return UnavailableError(
        "{}: {}\nstart the members of PD that don't run; if a majority is lost for good, see "
        "docs/pd.md",
        problems.front(), StdView(status.status().message()));
  }
  if (!status.ok()) {
    const std::string why =
        fmt::format("PD at {} does not answer; while no member of PD runs, nothing can be written",
                    places.pd_address);
    PrintWithoutPd(flags, places, {why}, members, std::min(timeout, kConnectTimeMax));
    return UnavailableError("{}: {}\nstart PD, or correct its address (--pd-addr)", why,
                            StdView(status.status().message()));
  }
  const uint64_t now_ms = SystemClock().WallMillis();
  if (flags.json) {
    PrintLine(JsonText(StatusJson(*status, places.pd_address, members, now_ms)));
  } else {
    Print(StatusText(*status, places.pd_address, members, now_ms));
  }
  const std::vector<std::string> problems = StatusProblems(*status, members, now_ms);
  if (problems.empty()) return absl::OkStatus();
  return UnavailableError("{}", fmt::join(problems, "; "));
}

}  // namespace

void AddStatus(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<PdFlags>();
  AddPdCommand(
      app, chosen, flags,
      {.name = "status",
       .description =
           "Show the problems of a cluster, such as silent stores or members of PD, full disks and "
           "regions without a leader, and the progress of balancing. The exit code is 1 "
           "if there are problems",
       .example = "nokv status --pd-addr 127.0.0.1:2379"},
      ShowStatus);
}

}  // namespace nokv::cli
