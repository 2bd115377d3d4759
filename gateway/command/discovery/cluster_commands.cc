// CLUSTER, ASKING, READONLY, READWRITE. Each gateway is a master with one range of slots, and has
// no replicas.
#include "gateway/backend/key_encoding.h"
#include "gateway/command/discovery/discovery_commands.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <string>

namespace nokv::command {
namespace {

// Returns false if it has replied with an error.
bool CheckClusterMode(Call& call) {
  if (call.host.is_in_cluster_mode()) return true;
  call.reply.Error("ERR This instance has cluster support disabled");
  return false;
}

// Returns a line of CLUSTER NODES, without the slots. Gateways talk to each other at their port for
// clients, so that is also the port of the bus.
std::string NodeLine(const Call& call, const GatewayCard& gateway) {
  const GatewayMembership& membership = call.host.membership;
  return fmt::format("{} {}:{}@{} {} - 0 0 {} connected", gateway.id, HostFor(call, gateway),
                     gateway.port, gateway.port,
                     gateway.id == membership.own().id ? "myself,master" : "master",
                     membership.highest_term());
}

void DescribeShardNode(Call& call, const GatewayCard& gateway) {
  resp::Writer& reply = call.reply;
  const std::string host = HostFor(call, gateway);
  const bool has_tls = call.host.config.settings.contains("tls-port");
  reply.Map(has_tls ? 8 : 7);
  reply.Bulk("id");
  reply.Bulk(gateway.id);
  reply.Bulk("port");
  reply.Integer(gateway.port);
  if (has_tls) {
    reply.Bulk("tls-port");
    reply.Integer(gateway.port);
  }
  reply.Bulk("ip");
  reply.Bulk(host);
  reply.Bulk("endpoint");
  reply.Bulk(host);
  reply.Bulk("role");
  reply.Bulk("master");
  reply.Bulk("replication-offset");
  reply.Integer(0);
  reply.Bulk("health");
  reply.Bulk("online");
}

}  // namespace

absl::Status AcceptInClusterMode(Call& call) {
  if (CheckClusterMode(call)) call.reply.Ok();
  return absl::OkStatus();
}

absl::Status ClusterHelp(Call& call) {
  return CheckClusterMode(call) ? Help(call) : absl::OkStatus();
}

absl::Status ClusterInfo(Call& call) {
  if (!CheckClusterMode(call)) return absl::OkStatus();
  const GatewayMembership& membership = call.host.membership;
  call.reply.Verbatim(
      fmt::format("cluster_state:ok\r\ncluster_slots_assigned:{0}\r\ncluster_slots_ok:{0}\r\n"
                  "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{1}\r\n"
                  "cluster_size:{1}\r\ncluster_current_epoch:{2}\r\ncluster_my_epoch:{2}\r\n"
                  "cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n"
                  "total_cluster_links_buffer_limit_exceeded:0\r\n",
                  backend::kSlots, membership.shards().size(), membership.highest_term()));
  return absl::OkStatus();
}

absl::Status ClusterKeySlot(Call& call) {
  if (CheckClusterMode(call)) call.reply.Integer(backend::SlotOf(call.arguments[2]));
  return absl::OkStatus();
}

absl::Status ClusterMyId(Call& call) {
  if (CheckClusterMode(call)) call.reply.Bulk(call.host.membership.own().id);
  return absl::OkStatus();
}

absl::Status ClusterNodes(Call& call) {
  if (!CheckClusterMode(call)) return absl::OkStatus();
  NoteLayoutIsShown(call.host);
  const GatewayMembership& membership = call.host.membership;
  std::string text;
  for (const Shard& shard : membership.shards()) {
    text += fmt::format("{} {}-{}\n", NodeLine(call, shard.gateway), shard.slots.start,
                        shard.slots.end - 1);
  }
  // Clients expect a line with `myself`, even from a gateway that leaves.
  const SlotRange own = membership.OwnSlots();
  if (own == SlotRange()) text += NodeLine(call, membership.own()) + "\n";
  call.session.shown_slots = {own.start, own.end};
  call.reply.Verbatim(text);
  return absl::OkStatus();
}

absl::Status ClusterShards(Call& call) {
  if (!CheckClusterMode(call)) return absl::OkStatus();
  NoteLayoutIsShown(call.host);
  resp::Writer& reply = call.reply;
  reply.Array(call.host.membership.shards().size());
  for (const Shard& shard : call.host.membership.shards()) {
    reply.Map(2);
    reply.Bulk("slots");
    reply.Array(2);
    reply.Integer(shard.slots.start);
    reply.Integer(shard.slots.end - 1);
    reply.Bulk("nodes");
    reply.Array(1);
    DescribeShardNode(call, shard.gateway);
  }
  return absl::OkStatus();
}

absl::Status ClusterSlots(Call& call) {
  if (!CheckClusterMode(call)) return absl::OkStatus();
  NoteLayoutIsShown(call.host);
  resp::Writer& reply = call.reply;
  reply.Array(call.host.membership.shards().size());
  for (const Shard& shard : call.host.membership.shards()) {
    reply.Array(3);
    reply.Integer(shard.slots.start);
    reply.Integer(shard.slots.end - 1);
    reply.Array(4);
    reply.Bulk(HostFor(call, shard.gateway));
    reply.Integer(shard.gateway.port);
    reply.Bulk(shard.gateway.id);
    reply.Map(0);  // Further addresses.
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
