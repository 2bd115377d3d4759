// Merges the commands of all families into the command table, and finds commands by name.
#include "gateway/command/arguments.h"
#include "gateway/command/families.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <array>
#include <functional>
#include <vector>

namespace nokv::command {
namespace {

constexpr std::array kFamilies = {
    AclCommands,  BasicCommands,     DiscoveryCommands, GeoCommands,    HashCommands,
    ListCommands, PfCommands,        PubSubCommands,    ScriptCommands, ServerCommands,
    SetCommands,  SortedSetCommands, StreamCommands,
};

constexpr size_t kNameBytesMax = 32;

using ByName = absl::flat_hash_map<std::string_view, const Command*>;

const ByName& Index() {
  static const ByName* const index = [] {
    auto* by_name = new ByName;
    for (const Command& command : Table()) by_name->emplace(command.name, &command);
    return by_name;
  }();
  return *index;
}

}  // namespace

std::span<const Command> Table() {
  static const std::vector<Command>* const table = [] {
    auto* commands = new std::vector<Command>;
    for (const auto family : kFamilies) {
      const std::span<const Command> part = family();
      commands->insert(commands->end(), part.begin(), part.end());
    }
    std::sort(commands->begin(), commands->end(),
              [](const Command& a, const Command& b) { return a.name < b.name; });
    return commands;
  }();
  return *table;
}

std::span<const Command* const> AllCommands() {
  static const std::vector<const Command*>* const all = [] {
    auto* commands = new std::vector<const Command*>;
    for (const Command& command : Table()) commands->push_back(&command);
    for (const Command& command : Table()) {
      for (const Command& subcommand : command.subcommands) commands->push_back(&subcommand);
    }
    return commands;
  }();
  return *all;
}

size_t PlaceOf(const Command& command) {
  const std::span<const Command> table = Table();
  const bool is_in_table = std::less_equal<>()(table.data(), &command) &&
                           std::less<>()(&command, table.data() + table.size());
  if (is_in_table) return static_cast<size_t>(&command - table.data());
  const std::span<const Command* const> all = AllCommands();
  return static_cast<size_t>(std::find(all.begin(), all.end(), &command) - all.begin());
}

const Command* FindCommand(std::string_view name) {
  if (name.size() > kNameBytesMax) return nullptr;
  char lowered[kNameBytesMax];
  for (size_t i = 0; i < name.size(); ++i) lowered[i] = ToLower(name[i]);
  static const ByName& index = Index();
  const auto found = index.find(std::string_view(lowered, name.size()));
  return found == index.end() ? nullptr : found->second;
}

const Command* FindByFullName(std::string_view name) {
  const size_t bar = name.find('|');
  const Command* command = FindCommand(name.substr(0, bar));
  if (command == nullptr || bar == std::string_view::npos) return command;
  return FindSubcommand(*command, name.substr(bar + 1));
}

const Command* FindSubcommand(const Command& command, std::string_view name) {
  for (const Command& subcommand : command.subcommands) {
    if (IsWord(name, subcommand.name.substr(command.name.size() + 1))) return &subcommand;
  }
  return nullptr;
}

}  // namespace nokv::command
