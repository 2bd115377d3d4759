// SENTINEL. Each gateway is a sentinel, and one of them is also the master.
#include "gateway/command/discovery/discovery_commands.h"
#include "gateway/command/host.h"

#include <algorithm>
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

size_t CountOtherSentinels(const GatewayMembership& membership) {
  return static_cast<size_t>(
      std::count_if(membership.serving().begin(), membership.serving().end(),
                    [&](const GatewayCard& card) { return card.id != membership.own().id; }));
}

// Replies with the fields that masters and sentinels have in common, and then with `more`.
void DescribeInstance(Call& call, const GatewayCard& gateway, bool is_master,
                      const SentinelFields& more) {
  SentinelFields fields = {
      {"name", is_master ? gateway.service : gateway.id},
      {"ip", HostFor(call, gateway)},
      {"port", std::to_string(gateway.port)},
      {"runid", gateway.id},
      {"flags", is_master ? "master" : "sentinel"},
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
  DescribeInstance(call, membership.master(), /*is_master=*/true,
                   {{"info-refresh", "0"},
                    {"role-reported", "master"},
                    {"role-reported-time", "0"},
                    {"config-epoch", std::to_string(membership.highest_term())},
                    {"num-slaves", "0"},
                    {"num-other-sentinels", std::to_string(CountOtherSentinels(membership))},
                    {"quorum", "1"},
                    {"failover-timeout", std::to_string(GatewayMembership::kSilenceMs)},
                    {"parallel-syncs", "1"}});
}

}  // namespace

absl::Status SentinelCheckQuorum(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  call.reply.Simple(
      fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached",
                  call.host.membership.serving().size()));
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

// Clients refuse a replica whose ROLE is `master`, so the other gateways can't be listed here.
absl::Status SentinelReplicas(Call& call) {
  if (CheckServiceName(call)) call.reply.Array(0);
  return absl::OkStatus();
}

absl::Status SentinelSentinels(Call& call) {
  if (!CheckServiceName(call)) return absl::OkStatus();
  const GatewayMembership& membership = call.host.membership;
  call.reply.Array(CountOtherSentinels(membership));
  for (const GatewayCard& gateway : membership.serving()) {
    if (gateway.id == membership.own().id) continue;
    DescribeInstance(
        call, gateway, /*is_master=*/false,
        {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}});
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
