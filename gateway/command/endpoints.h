// A gateway has up to three ports. One event loop serves them all.
//
// - The *data port* has all commands, and always calls itself a master.
// - The *sentinel port* has only the commands of Redis Sentinel, and channels of its own. Nothing
//   there reaches data, so the rules of users don't apply.
// - The *replica port* is a data port that calls itself a replica. Sentinels name it, because
//   clients such as ioredis refuse a replica with another role.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

bool IsOfferedAtSentinel(const Command& command);

// False if the command or subcommand is unknown at the client's port.
inline bool IsOffered(const Session& session, const Command& command) {
  return session.is_at_sentinel() ? IsOfferedAtSentinel(command)
                                  : (command.flags & kOnlySentinel) == 0;
}

std::vector<const Command*> OfferedAmong(const Session& session, std::span<const Command> commands);

// Returns the mode for INFO and HELLO.
std::string_view ModeOf(const Call& call);

}  // namespace nokv::command
