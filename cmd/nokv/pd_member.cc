// The commands `nokv pd-member`, which show and change the members of PD.
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/pd_member_text.h"
#include "engine/base/call_results.h"
#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "ops/health/member_health.h"
#include "pd/group/recovery.h"
#include "pd/rpc/grpc_member_network.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

using pd::v1::MembersResponse;

constexpr absl::Duration kSurvivorAnswerTime = absl::Seconds(2);

struct MemberFlags : PdFlags {
  uint64_t member = 0;
};

absl::StatusOr<MembersResponse> AskForMembers(PdCaller& pd) {
  absl::StatusOr<MembersResponse> view =
      pd.Call(&pd::PdClient::GetMembers, pd::v1::MembersRequest());
  if (!view.ok()) return WithPdHint(view.status());
  if (view->cluster_id() != 0) return view;
  return WithHint(
      UnavailableError("this PD belongs to no cluster yet, and waits for {}", view->waits_for()),
      "if other members have the cluster, give one of them with --pd-addr");
}

absl::Status ListMembers(const MemberFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  ASSIGN_OR_RETURN(const MembersResponse view, AskForMembers(*pd));
  const std::vector<std::string> problems = MemberProblems(view);
  if (flags.json) {
    PrintLine(JsonText({{"cluster_id", fmt::format("{:016x}", view.cluster_id())},
                        {"answered_by", view.member_id()},
                        {"leader_id", view.leader_id()},
                        {"term", view.term()},
                        {"problems", problems},
                        {"members", MembersJson(view)}}));
    return absl::OkStatus();
  }
  Print(MembersText(view));
  for (const std::string& problem : problems) PrintLine("PROBLEM: " + problem);
  return absl::OkStatus();
}

// Makes a call that names the member of `flags`. Returns the address of that member.
template <typename Request, typename Response>
absl::StatusOr<std::string> ChangeMember(const MemberFlags& flags,
                                         void (pd::PdClient::*call)(Request, pd::Done<Response>)) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  ASSIGN_OR_RETURN(const MembersResponse view, AskForMembers(*pd));
  const pd::v1::MemberStatus* const member = health::FindMember(view, flags.member);
  if (member == nullptr) {
    return WithHint(NotFoundError("PD has no member {}", flags.member),
                    "`nokv pd-member list` shows the members");
  }
  Request request;
  request.set_cluster_id(view.cluster_id());
  request.set_member_id(flags.member);
  const absl::Status status = pd->Call(call, std::move(request)).status();
  if (status.ok()) return member->member().address();
  if (health::CountSpareVoters(view) < 0) {
    return WithHint(UnavailableError("{}", fmt::join(MemberProblems(view), "; ")),
                    "start the unreachable members; if they are lost for good, see `nokv pd-member "
                    "recover --help`");
  }
  const bool may_be_done = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
  return WithHint(status, may_be_done ? "`nokv pd-member list` shows whether it has happened"
                                      : "`nokv pd-member list` shows the state of each member");
}

absl::Status TransferPdLeader(const MemberFlags& flags) {
  ASSIGN_OR_RETURN(const std::string address, ChangeMember(flags, &pd::PdClient::MoveLeader));
  PrintLine(flags.json ? JsonText({{"leader_id", flags.member}, {"address", address}})
                       : fmt::format("member {} at {} leads PD", flags.member, address));
  return absl::OkStatus();
}

absl::Status RemovePdMember(const MemberFlags& flags) {
  ASSIGN_OR_RETURN(const std::string address, ChangeMember(flags, &pd::PdClient::RemoveMember));
  PrintLine(flags.json
                ? JsonText({{"removed_id", flags.member}, {"address", address}})
                : fmt::format("member {} at {} is removed; its directory can't be used again",
                              flags.member, address));
  return absl::OkStatus();
}

// Two groups that both run would give out the same timestamps.
absl::Status CheckGroupHasEnded(const pd::Survivor& survivor) {
  const auto& members = survivor.roster.members();
  std::vector<CallResults<bool>> answers(static_cast<size_t>(members.size()));
  pd::GrpcMemberNetwork network(SystemClock(), net::Poller::OfCalls());
  pd::v1::MemberRequest request;
  request.mutable_members();
  for (int i = 0; i < members.size(); ++i) {
    network.Call(members[i].address(), request, kSurvivorAnswerTime,
                 [&survivor, answer = answers[static_cast<size_t>(i)]](const auto& response) {
                   // A member that requires TLS refuses this call.
                   answer.Put(response.ok()
                                  ? response->members().cluster_id() == survivor.cluster_id
                                  : absl::IsUnauthenticated(response.status()));
                 });
  }
  for (int i = 0; i < members.size(); ++i) {
    if (!answers[static_cast<size_t>(i)].Await()) continue;
    return WithHint(
        FailedPreconditionError("a member of this cluster still runs at {}; nothing was changed",
                                members[i].address()),
        "if a majority of the members can run, start them, and use `nokv pd-member remove` for the "
        "others; if not, stop all members first. To practise on a copy, see `nokv clone --help`");
  }
  return absl::OkStatus();
}

absl::Status RecoverPdMember(const CommonFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.workdir, "--workdir"));
  const Environment environment{.files = &vfs::PosixFileSystem(), .clock = &SystemClock()};
  const absl::StatusOr<pd::Survivor> before = pd::ReadSurvivor(flags.workdir, environment);
  if (!before.ok()) {
    return WithHint(before.status(), "--workdir must be the directory of a stopped member of PD");
  }
  RETURN_IF_ERROR(CheckGroupHasEnded(*before));
  std::fputs(fmt::format("nokv: waiting {} s, until all timestamps of the old members are in the "
                         "past\n",
                         absl::ToInt64Seconds(pd::kRecoveryWait))
                 .c_str(),
             stderr);
  ASSIGN_OR_RETURN(const pd::Survivor after, pd::RecoverGroup(flags.workdir, environment));
  if (flags.json) {
    PrintLine(JsonText({{"cluster_id", fmt::format("{:016x}", after.cluster_id)},
                        {"old_member_id", before->member_id},
                        {"member_id", after.member_id}}));
  } else {
    PrintLine(
        fmt::format("member {} is now member {}, the only one of cluster {:016x}: start it, "
                    "then add two members with empty directories and --join",
                    before->member_id, after.member_id, after.cluster_id));
  }
  return absl::OkStatus();
}

void AddMemberArgument(CLI::App& command, MemberFlags& flags) {
  command.add_option("member", flags.member, "ID of the member, from `nokv pd-member list`")
      ->required()
      ->check(CheckWhole)
      ->type_name("");
}

}  // namespace

void AddPdMember(CLI::App& app, Action& chosen) {
  CLI::App& group =
      *app.add_subcommand("pd-member", "Show and change the members of the placement driver (PD)");
  group.require_subcommand(1);
  const auto flags = std::make_shared<MemberFlags>();
  AddPdCommand(group, chosen, flags,
               {.name = "list",
                .description = "Show each member's address, role and state. It works as long as "
                               "one member runs",
                .example = "nokv pd-member list --pd-addr 127.0.0.1:2379"},
               ListMembers);
  CLI::App& transfer = AddPdCommand(group, chosen, flags,
                                    {.name = "transfer",
                                     .description = "Make a member the leader of PD",
                                     .example = "nokv pd-member transfer 2"},
                                    TransferPdLeader);
  AddMemberArgument(transfer, *flags);
  CLI::App& remove =
      AddPdCommand(group, chosen, flags,
                   {.name = "remove",
                    .description = "Remove a member for good. If it still runs, it ends. Add a new "
                                   "one with `nokv pd --join`",
                    .example = "nokv pd-member remove 3"},
                   RemovePdMember);
  AddMemberArgument(remove, *flags);
  AddCommand(
      group, chosen,
      {.name = "recover",
       .description = "Make a stopped member the only one, after a majority of the members "
                      "was lost for good. No other member may run. Read docs/operate/pd.md first",
       .example = "nokv pd-member recover --workdir data/pd-1"},
      RecoverPdMember);
}

}  // namespace nokv::cli
