// Hides passwords in commands that MONITOR, SLOWLOG and errors show.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/clients/slow_log.h"
#include "gateway/command/command.h"

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

// Replaces passwords by "(redacted)". The result refers to `words`.
std::vector<std::string_view> ShownWords(std::span<const std::string_view> words);

// The same for the first arguments of an unknown command, which may be a misspelt one.
std::vector<std::string_view> ShownArgumentsOfUnknown(std::span<const std::string_view> words);

// Returns the entry of SLOWLOG for a command that has run, without its ID and its times.
SlowCommand ShownSlowCommand(const Command& command, std::span<const std::string_view> words,
                             const Session& session);

}  // namespace nokv::command
