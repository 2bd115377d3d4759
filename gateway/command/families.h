// The command table has one part for each family of commands, in a file of its own.
//
// To add a family, declare its function here and add it to kFamilies in table.cc.
//
// Thread-safety: the tables are constant.
#pragma once

#include "gateway/command/command.h"

#include <cstdint>
#include <span>

namespace nokv::command {

// Each table is in alphabetical order.
std::span<const Command> AclCommands();        // acl_family.cc
std::span<const Command> BasicCommands();      // basic_family.cc
std::span<const Command> DiscoveryCommands();  // discovery_family.cc
std::span<const Command> GeoCommands();        // geo_family.cc
std::span<const Command> HashCommands();       // hash_family.cc
std::span<const Command> ListCommands();       // list_family.cc
std::span<const Command> PfCommands();         // hyperloglog_family.cc
std::span<const Command> PubSubCommands();     // pubsub_family.cc
std::span<const Command> ScriptCommands();     // script_family.cc
std::span<const Command> ServerCommands();     // server_family.cc
std::span<const Command> SetCommands();        // set_family.cc
std::span<const Command> SortedSetCommands();  // sorted_set_family.cc
std::span<const Command> StreamCommands();     // stream_family.cc

// Common combinations of flags.
inline constexpr uint32_t kLocal = kLoading | kStale;
inline constexpr uint32_t kAdminUse = kAdmin | kNoScript | kLocal;
inline constexpr uint32_t kReadFast = kReadOnly | kFast;
inline constexpr uint32_t kWriteFast = kWrite | kFast;
inline constexpr uint32_t kGrow = kWrite | kDenyOom;
inline constexpr uint32_t kGrowFast = kGrow | kFast;

}  // namespace nokv::command
