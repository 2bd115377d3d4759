// The gateways as the sentinel port shows them, and the events that report a change of them.
//
// Thread-safety: values and pure functions.
#pragma once

#include "gateway/clients/outbox.h"
#include "gateway/command/host/gateway_membership.h"

#include <vector>

namespace nokv::command {

// Each card has the `host` and `port` at which clients reach the gateway in that role.
struct SentinelView {
  GatewayCard master = {};
  std::vector<GatewayCard> replicas = {};
  std::vector<GatewayCard> sentinels = {};  // Without this gateway.
};

SentinelView ViewOfSentinel(const GatewayMembership& membership);

// Returns Sentinel's messages: +switch-master, +slave, +sentinel, and +sdown for those that are
// gone.
std::vector<Message> EventsBetween(const SentinelView& before, const SentinelView& after);

}  // namespace nokv::command
