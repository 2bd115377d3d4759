// Decides when a client is sent to another gateway, and which keys it gets listed in cluster mode.
//
// Clients read the slots again only after an error. So a connection that is older than another
// gateway gets MOVED for one slot of that gateway.
//
// A client scans the gateways of the *layout* that it has once read: a list of addresses, from
// which the slots follow. It may keep that layout for ever, and a new connection doesn't tell which
// one it has. So the gateways remember the hash of the layout that they have shown to clients, or
// that they have shown several (PeerState::shown_layout).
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

// Call this before telling a client the slots.
void NoteLayoutIsShown(Host& host);

// Returns the slots for SCAN and KEYS in cluster mode: the gateway's own ones if no client can have
// another layout, and otherwise all.
SlotRange SlotsToList(const Host& host);

// Returns the slots for DBSIZE in cluster mode. Clients add up the replies, so these are the own
// slots, and those of the gateways that this connection seems not to know.
SlotRange SlotsToCount(const Call& call);

}  // namespace nokv::command
