// COMMAND GETKEYS and COMMAND GETKEYSANDFLAGS: show which words of a command are keys.
#include "gateway/command/handlers.h"
#include "gateway/command/key_specs.h"

#include <algorithm>

namespace nokv::command {
namespace {

// Finds a command that has keys. `words` begin with its name. Returns null if it has replied with
// an error.
const Command* FindWithKeys(Call& call, std::span<const std::string_view> words) {
  const Command* command = FindCommand(words[0]);
  if (command != nullptr && !command->subcommands.empty() && words.size() > 1) {
    command = FindSubcommand(*command, words[1]);
  }
  if (command == nullptr) {
    call.reply.Error("ERR Invalid command specified");
    return nullptr;
  }
  const std::span<const KeySpec> specs = KeySpecsOf(command->name);
  const bool has_keys = std::any_of(
      specs.begin(), specs.end(), [](const KeySpec& spec) { return (spec.flags & kNotKey) == 0; });
  if (!has_keys) {
    call.reply.Error("ERR The command has no key arguments");
    return nullptr;
  }
  if (HasArity(*command, words.size())) return command;
  call.reply.Error("ERR Invalid number of arguments specified for command");
  return nullptr;
}

absl::Status ReplyKeys(Call& call, bool wants_flags) {
  const auto words = call.arguments.subspan(2);
  const Command* const command = FindWithKeys(call, words);
  if (command == nullptr) return absl::OkStatus();
  const std::vector<FoundKey> keys = FindKeys(*command, words);
  if (keys.empty() && (command->flags & kNoMandatoryKeys) == 0) {
    call.reply.Error("ERR Invalid arguments specified for command");
    return absl::OkStatus();
  }
  call.reply.Array(keys.size());
  for (const FoundKey& key : keys) {
    if (wants_flags) call.reply.Array(2);
    call.reply.Bulk(words[key.place]);
    if (!wants_flags) continue;
    const std::vector<std::string_view> names = NamesOfKeyFlags(key.flags);
    call.reply.Set(names.size());
    for (const std::string_view name : names) call.reply.Simple(name);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CommandGetKeys(Call& call) { return ReplyKeys(call, false); }

absl::Status CommandGetKeysAndFlags(Call& call) { return ReplyKeys(call, true); }

}  // namespace nokv::command
