// SENTINEL. Each gateway is a sentinel, and one of them is also the master.
#include "gateway/command/access/checks.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/arguments.h"
#include "gateway/command/discovery/discovery_commands.h"
#include "gateway/command/host.h"
#include "gateway/command/host/sentinel_view.h"
#include "lib/net/socket/address.h"

#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// Sentinel sends numbers as text too.
using SentinelFields = std::vector<std::pair<std::string_view, std::string>>;

// Returns false if it has replied with an error.
bool CheckServiceName(Call& call) {
  if (call.arguments[2] == call.host.membership.own().service) return true;
  call.reply.Error("ERR No such master with that name");
  return false;
}

// A data port names no replicas, and the other data ports as its sentinels.
SentinelView ViewFor(const Call& call) {
  const GatewayMembership& membership = call.host.membership;
  if (call.session.is_at_sentinel()) return ViewOfSentinel(membership);
  SentinelView view{.master = membership.master(), .sentinels = membership.serving()};
  std::erase_if(view.sentinels, [&](const auto& card) { return card.id == membership.own().id; });
  return view;
}

// Replies with the fields that all roles have in common, and then with `more`.
void DescribeInstance(Call& call, const GatewayCard& gateway, std::string_view role,
                      const std::string& title, const SentinelFields& more) {
  SentinelFields fields = {
      {"name", title},
      {"ip", HostFor(call, gateway)},
      {"port", std::to_string(gateway.port)},
      {"runid", gateway.id},
      {"flags", std::string(role)},
      {"link-pending-commands", "0"},
      {"link-refcount", "1"},
      {"last-ping-sent", "0"},
      {"last-ok-ping-reply", "0"},
      {"last-ping-reply", "0"},
      {"down-after-milliseconds", std::to_string(GatewayMembership::kSilenceMs)}};
  fields.insert(fields.end(), more.begin(), more.end());
  call.reply.Map(fields.size());
  for (const auto& [name, value] : fields) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
}

void DescribeMaster(Call& call) {
  const GatewayMembership& membership = call.host.membership;
  const SentinelView view = ViewFor(call);
  DescribeInstance(call, view.master, "master", view.master.service,
                   {{"info-refresh", "0"},
                    {"role-reported", "master"},
                    {"role-reported-time", "0"},
                    {"config-epoch", std::to_string(membership.highest_term())},
                    {"num-slaves", std::to_string(view.replicas.size())},
                    {"num-other-sentinels", std::to_string(view.sentinels.size())},
                    {"quorum", "1"},
                    {"failover-timeout", std::to_string(GatewayMembership::kSilenceMs)},
                    {"parallel-syncs", "1"}});
}

}  // namespace

absl::Status SentinelCheckQuorum(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  call.reply.Simple(
      fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached",
                  call.session.is_at_sentinel() ? ViewFor(call).sentinels.size() + 1
                                                : call.host.membership.serving().size()));
  return absl::OkStatus();
}

absl::Status SentinelConfigure(Call& call) {
  call.reply.Error(
      "ERR NoKV: this sentinel knows only the gateways of its database, and has no settings; see "
      "the flags of nokv-redis");
  return absl::OkStatus();
}

absl::Status SentinelFailover(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  if (!MayAdministerSentinel(call)) {
    call.reply.Error("NOPERM this user has no permissions to run the 'sentinel|failover' command");
  } else if (call.host.membership.SwitchMaster()) {
    AuditAction(call, "SENTINEL FAILOVER");
    call.reply.Ok();
  } else {
    call.reply.Error("NOGOODSLAVE No suitable replica to promote");
  }
  return absl::OkStatus();
}

absl::Status SentinelFlushConfig(Call& call) {
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status SentinelIsMasterDown(Call& call) {
  call.reply.Array(3);
  call.reply.Integer(0);
  call.reply.Bulk("*");  // No vote, and so no epoch.
  call.reply.Integer(0);
  return absl::OkStatus();
}

absl::Status SentinelMaster(Call& call) {
  if (CheckServiceName(call)) DescribeMaster(call);
  return absl::OkStatus();
}

absl::Status SentinelMasterAddress(Call& call) {
  const GatewayCard& master = call.host.membership.master();
  if (call.arguments[2] != master.service) {
    call.reply.NullArray();
    return absl::OkStatus();
  }
  call.reply.Array(2);
  call.reply.Bulk(HostFor(call, master));
  call.reply.BulkInteger(master.port);
  return absl::OkStatus();
}

absl::Status SentinelMasters(Call& call) {
  call.reply.Array(1);
  DescribeMaster(call);
  return absl::OkStatus();
}

absl::Status SentinelMyId(Call& call) {
  call.reply.Bulk(call.host.membership.own().id);
  return absl::OkStatus();
}

absl::Status SentinelPendingScripts(Call& call) {
  call.reply.Array(0);
  return absl::OkStatus();
}

absl::Status SentinelReplicas(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  const SentinelView view = ViewFor(call);
  call.reply.Array(view.replicas.size());
  for (const GatewayCard& gateway : view.replicas) {
    DescribeInstance(call, gateway, "slave", net::ToText({HostFor(call, gateway), gateway.port}),
                     {{"info-refresh", "0"},
                      {"role-reported", "slave"},
                      {"role-reported-time", "0"},
                      {"master-link-down-time", "0"},
                      {"master-link-status", "ok"},
                      {"master-host", HostFor(call, view.master)},
                      {"master-port", std::to_string(view.master.port)},
                      {"slave-priority", "100"},
                      {"slave-repl-offset", "0"},
                      {"replica-announced", "1"}});
  }
  return absl::OkStatus();
}

absl::Status SentinelReset(Call& call) {
  call.reply.Integer(GlobMatches(call.arguments[2], call.host.membership.own().service) ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SentinelSentinels(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  const SentinelView view = ViewFor(call);
  call.reply.Array(view.sentinels.size());
  for (const GatewayCard& gateway : view.sentinels) {
    DescribeInstance(
        call, gateway, "sentinel", gateway.id,
        {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}});
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
