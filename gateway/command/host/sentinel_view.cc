#include "gateway/command/host/sentinel_view.h"

#include <fmt/format.h>

#include <algorithm>

namespace nokv::command {
namespace {

bool HasGateway(const std::vector<GatewayCard>& cards, const GatewayCard& gateway) {
  return std::any_of(cards.begin(), cards.end(),
                     [&](const GatewayCard& card) { return card.id == gateway.id; });
}

}  // namespace

SentinelView ViewOfSentinel(const GatewayMembership& membership) {
  SentinelView view{.master = membership.master()};
  for (const GatewayCard& card : membership.serving()) {
    if (!card.HasAddressOf(view.master)) {
      GatewayCard& replica = view.replicas.emplace_back(card);
      if (card.replica_port != 0) replica.port = card.replica_port;
    }
    if (card.sentinel_port == 0 || card.id == membership.own().id) continue;
    GatewayCard& sentinel = view.sentinels.emplace_back(card);
    sentinel.port = card.sentinel_port;
    if (card.sentinel_host.empty()) continue;
    sentinel.host = card.sentinel_host;
    sentinel.has_any_host = false;
  }
  return view;
}

std::vector<Message> EventsBetween(const SentinelView& before, const SentinelView& after) {
  std::vector<Message> events;
  const GatewayCard& old = before.master;
  const GatewayCard& master = after.master;
  if (old.host.empty() || master.host.empty()) return events;
  if (!old.HasAddressOf(master)) {
    const std::string from = fmt::format("{} {} {}", old.service, old.host, old.port);
    if (!HasGateway(after.replicas, old)) {
      events.push_back({.channel = "+sdown", .payload = "master " + from});
    }
    events.push_back({.channel = "+switch-master",
                      .payload = fmt::format("{} {} {}", from, master.host, master.port)});
  }
  const auto add = [&](const char* channel, std::string_view role, const GatewayCard& card) {
    const std::string name = role == "slave" ? fmt::format("{}:{}", card.host, card.port) : card.id;
    events.push_back({.channel = channel,
                      .payload = fmt::format("{} {} {} {} @ {} {} {}", role, name, card.host,
                                             card.port, master.service, master.host, master.port)});
  };
  for (const GatewayCard& card : before.replicas) {
    if (!HasGateway(after.replicas, card) && card.id != master.id) add("+sdown", "slave", card);
  }
  for (const GatewayCard& card : before.sentinels) {
    if (!HasGateway(after.sentinels, card)) add("+sdown", "sentinel", card);
  }
  for (const GatewayCard& card : after.replicas) {
    if (!HasGateway(before.replicas, card)) add("+slave", "slave", card);
  }
  for (const GatewayCard& card : after.sentinels) {
    if (!HasGateway(before.sentinels, card)) add("+sentinel", "sentinel", card);
  }
  return events;
}

}  // namespace nokv::command
