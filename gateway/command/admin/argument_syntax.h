// Describes the arguments of each command for COMMAND DOCS. redis-cli shows them as hints.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

struct Argument {
  std::string name;
  std::string_view type;  // As COMMAND DOCS names it.
  // The keyword before the argument, or the argument itself.
  std::optional<std::string> token = {};
  int key_spec = -1;  // For a key: its index in KeySpecsOf().
  bool is_optional = false;
  bool is_repeated = false;  // May occur several times.
  bool repeats_token = false;
  std::vector<Argument> arguments = {};  // For the types "block" and "oneof".
};

// `name` is the full name of a command or subcommand.
std::vector<Argument> ArgumentsOf(std::string_view name);

}  // namespace nokv::command
