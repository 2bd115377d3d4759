#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/pd_member_text.h"
#include "cmd/nokv/status/status_text.h"
#include "cmd/nokv/status/watch.h"
#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/dialer.h"
#include "ops/health/summary.h"
#include "ops/topology/topology.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <latch>
#include <list>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr absl::Duration kConnectTimeMax = absl::Seconds(1);  // Timeout for connecting to a store.

struct StatusFlags : PdFlags {
  bool watch = false;
  std::string interval = "2s";
};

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
  if (places.stores.empty()) return {};
  const auto loop = std::make_shared<net::CompletionLoop>(net::Poller::OfCalls());
  std::vector<bool> are_up(places.stores.size());
  std::latch ended(std::ssize(are_up));
  std::list<net::Dialer> dialers;
  for (size_t i = 0; i < are_up.size(); ++i) {
    dialers.emplace_back(places.stores[i].second,
                         net::ChannelOptions{.credentials = places.credentials}, loop);
    dialers.back().Dial(timeout, [&, i](const net::Connected& channel) {
      are_up[i] = channel.ok();
      ended.count_down();
    });
  }
  ended.wait();
  dialers.clear();
  loop->Stop();
  return are_up;
}

struct PdAnswers {
  absl::StatusOr<pd::v1::StatusResponse> status;
  pd::v1::MembersResponse members = {};  // Empty if no member answers, or if PD is too old.
  bool is_reached = false;               // A member has answered, perhaps without a leader.
};

PdAnswers AskPd(PdCaller& caller) {
  const auto first = caller.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest());
  if (!first.ok() && !absl::IsUnimplemented(first.status())) return {.status = first.status()};
  pd::v1::StatusRequest request;
  request.set_lists_gateways(true);
  PdAnswers summary{.status = caller.Call(&pd::PdClient::GetStatus, std::move(request))};
  if (!first.ok()) return summary;
  summary.is_reached = true;
  summary.members = *first;
  if (summary.status.ok() == (first->leader_id() != 0)) return summary;
  // An election has begun or ended in between.
  summary.members =
      caller.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest()).value_or(*first);
  return summary;
}

struct StatusReport {
  std::string output = {};
  absl::Status verdict = {};  // The error that a single `nokv status` ends with.
};

// Makes reports, all with the same connection to PD.
class StatusReporter {
 public:
  StatusReporter(const StatusFlags& flags, Places places, absl::Duration timeout)
      : flags_(flags),
        places_(std::move(places)),
        timeout_(timeout),
        caller_(places_.pd_address, timeout, places_.credentials) {}

  // Fails only if asking again would not help. An outage of PD is a report.
  absl::StatusOr<StatusReport> Report() {
    const auto [status, members, is_reached] = AskPd(caller_);
    if (users::IsRefusal(status.status())) return status.status();
    if (absl::IsUnimplemented(status.status())) {
      return UnimplementedError(
          "the program at {} does not support `nokv status`\nif it is a store, correct --pd-addr; "
          "if PD has an older version, upgrade it first: see docs/operate/upgrade.md",
          places_.pd_address);
    }
    if (!status.ok()) {
      const health::Summary judged = is_reached ? health::JudgeWithoutLeader(members)
                                                : health::JudgeWithoutPd(places_.pd_address);
      const health::Finding& worst = judged.findings.front();
      return StatusReport{WithoutPd(judged, members),
                          UnavailableError("{}: {}\n{}", worst.text,
                                           StdView(status.status().message()), worst.next_step)};
    }
    const uint64_t now_ms = SystemClock().WallMillis();
    StatusReport report{flags_.json
                            ? JsonOutput(StatusJson(*status, places_.pd_address, members, now_ms))
                            : StatusText(*status, places_.pd_address, members, now_ms)};
    const std::vector<std::string> problems = ProblemTexts(health::Judge(*status, members, now_ms));
    if (!problems.empty()) report.verdict = UnavailableError("{}", fmt::join(problems, "; "));
    return report;
  }

 private:
  std::string JsonOutput(const Json& tree) const {
    return JsonText(tree, flags_.watch ? -1 : 2) + "\n";
  }

  // Shows the members of PD, and which stores accept connections. Nothing else is known.
  std::string WithoutPd(const health::Summary& judged,
                        const pd::v1::MembersResponse& members) const {
    const std::vector<bool> are_up = Connect(places_, std::min(timeout_, kConnectTimeMax));
    Json rows = Json::array();
    TextTable table({{"STORE"}, {"ADDRESS", Align::kLeft}, {"STATE", Align::kLeft}});
    for (size_t i = 0; i < are_up.size(); ++i) {
      const auto& [id, address] = places_.stores[i];
      const char* const state = are_up[i] ? "answers" : "silent";
      rows.push_back({{"id", id}, {"address", address}, {"state", state}});
      table.AddRow({std::to_string(id), address, state});
    }
    if (flags_.json) {
      Json out = SummaryJson(judged, SystemClock().WallMillis());
      out["pd"] = {
          {"address", places_.pd_address}, {"is_up", false}, {"members", MembersJson(members)}};
      out["stores"] = std::move(rows);
      out["gateways"] = Json::array();
      return JsonOutput(out);
    }
    std::string text = SummaryText(judged);
    if (members.members_size() > 1) text += "\n" + MembersText(members);
    if (!are_up.empty()) text += "\n" + table.ToString();
    return text;
  }

  const StatusFlags& flags_;
  const Places places_;
  const absl::Duration timeout_;
  PdCaller caller_;
};

absl::Status ShowStatus(const StatusFlags& flags) {
  ASSIGN_OR_RETURN(const absl::Duration timeout, TimeOf("--timeout", flags.timeout));
  ASSIGN_OR_RETURN(const absl::Duration interval, TimeOf("--interval", flags.interval));
  ASSIGN_OR_RETURN(Places places, PlacesOf(flags));
  StatusReporter reporter(flags, std::move(places), timeout);
  if (flags.watch) {
    return RepeatReport({.interval = interval, .is_json = flags.json},
                        [&reporter]() -> absl::StatusOr<std::string> {
                          ASSIGN_OR_RETURN(StatusReport report, reporter.Report());
                          return std::move(report.output);
                        });
  }
  ASSIGN_OR_RETURN(const StatusReport report, reporter.Report());
  Print(report.output);
  std::fflush(stdout);  // If both outputs go to one pipe, the answers still come first.
  return report.verdict;
}

}  // namespace

void AddStatus(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<StatusFlags>();
  CLI::App& command = AddPdCommand(
      app, chosen, flags,
      {.name = "status",
       .description =
           "Show a cluster's health, how many stores may fail, its fullest disk, its last backup, "
           "and each problem with its next step. The exit code is 1 if there are problems",
       .example = "nokv status --pd-addr 127.0.0.1:2379\n"
                  "  nokv status --watch --interval 5s"},
      ShowStatus);
  CLI::Option* const watch =
      command.add_flag("--watch", flags->watch, "Repeat the report until Ctrl-C");
  command.add_option("--interval", flags->interval, "Pause between the reports of --watch")
      ->capture_default_str()
      ->needs(watch)
      ->type_name("TIME");
}

}  // namespace nokv::cli
