// Decides when a client is sent to another gateway, and which one lists the keys in cluster mode.
//
// Clients read the slots again only after an error. So a connection that is older than another
// gateway gets MOVED for one slot of that gateway.
//
// A client sends SCAN, KEYS and DBSIZE to the gateways of the slots that it has once read, and
// combines the replies. It may keep these slots for ever, and a new connection doesn't tell which
// ones it has. So the gateways can't divide the keys. The one at the longest-known address
// (host/seniority.h) lists and counts all of them, and the others none.
//
// A client sends a script, a block or a pattern with a hash tag to one gateway, which it chooses by
// a slot. So scripts and blocks see all keys everywhere, and the slot's owner serves the pattern.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/host/gateway_membership.h"
#include "gateway/command/host/seniority.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::command {

// Returns the host at which the client reaches the gateway. If no host is known that works for
// all clients, that is the one to which the client has connected.
std::string HostFor(const Call& call, const GatewayCard& gateway);

// Returns the error MOVED if the command must not run here, or else nothing. Only for cluster mode.
std::string RedirectionOf(Call& call, const Command& command);

// Returns the addresses of the gateways that have slots, in the order of the slots.
Seniority::Addresses AddressesWithSlots(const GatewayMembership& membership);

// Call this before telling a client the slots.
void NoteLayoutIsShown(Host& host);

// True if SCAN, KEYS and DBSIZE see the keys at this gateway.
bool ListsKeys(const Call& call, std::string_view pattern = {});

}  // namespace nokv::command
