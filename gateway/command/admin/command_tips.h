// Advice for client libraries that COMMAND INFO shows: which results vary between calls, and how to
// send a command to several servers.
//
// Thread-safety: the table is constant.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

// `name` is the full name of a command or subcommand.
std::vector<std::string_view> TipsOf(std::string_view name);

}  // namespace nokv::command
