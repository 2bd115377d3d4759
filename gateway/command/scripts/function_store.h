// The libraries of functions, which are part of the data: they are durable, and all gateways of a
// cluster have the same ones.
//
// The keyspace has two strings in kSystemDatabase, or neither if there are no libraries:
//
//   {functions}         all libraries, as FUNCTION DUMP returns them
//   {functions}version  the SHA1 of the first string
//
// Each call of a function reads the version. If it isn't that of the loaded libraries, these are
// loaded again. So a call sees all libraries that were loaded before it, at any gateway.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/scripts/stored_functions.h"
#include "gateway/script/loaded_functions.h"

#include <cstdint>
#include <string_view>

namespace nokv::command {

// A trial run gets libraries of its own, because it may guess wrong and must leave nothing behind.
script::LoadedFunctions& FunctionsOf(Call& call);

struct NewLibrary {
  std::string_view source;
  bool replaces = false;            // Replaces a library with the same name.
  uint64_t end_nanos = UINT64_MAX;  // Monotonic time at which running the source is stopped.
};

// Runs the source of a library and adds the library. InvalidArgument or AlreadyExists with Redis's
// message if it has errors or is there already, ResourceExhausted if there is no room for it.
absl::Status AddLibrary(Call& call, const NewLibrary& added, script::FunctionLibraries* libraries);

// The libraries in the keyspace. They stay in place until another function of this file is called,
// or the command is suspended.
absl::StatusOr<const script::FunctionLibraries*> ReadFunctions(Call& call);

// Replaces the libraries in the keyspace.
absl::Status StoreFunctions(Call& call, script::FunctionLibraries libraries);

}  // namespace nokv::command
