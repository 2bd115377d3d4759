// Finds the members of sets, hashes and sorted sets among the words of a command, so that a backend
// can look up those of many commands together.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/command/command.h"

#include <span>
#include <string_view>

namespace nokv::command {

// Returns the members that the command will look up at its first key. Empty for commands with many
// members, because these look them up together anyway. Words that aren't members may be included if
// a command has options.
backend::NamedMembers MembersIn(const Command& command, std::span<const std::string_view> words);

}  // namespace nokv::command
