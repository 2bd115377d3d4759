// Decides when a client is sent to another gateway, and which keys it gets listed in cluster mode.
//
// Clients read the slots again only after an error. So a connection that is older than another
// gateway gets MOVED for one slot of that gateway. Until then it gets that gateway's keys listed
// here.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/host/gateway_membership.h"

#include <cstdint>
#include <string>

namespace nokv::command {

// Returns the host at which the client reaches the gateway. If no host is known that works for
// all clients, that is the one to which the client has connected.
std::string HostFor(const Call& call, const GatewayCard& gateway);

// Returns the error MOVED if the command must not run here, or else nothing. Only for cluster mode.
std::string RedirectionOf(Call& call, const Command& command);

// Returns the slots whose keys the client must get from this gateway in cluster mode. They include
// those of the gateways that it may not know.
SlotRange SlotsToList(const Call& call);

// As SlotsToList(), but a scan keeps the slots with which it began.
SlotRange SlotsToScan(Call& call, uint64_t cursor);

}  // namespace nokv::command
