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
#include "gateway/script/loaded_functions.h"

#include <absl/time/time.h>

#include <string_view>

namespace nokv::command {

inline constexpr std::string_view kFunctionVersionKey = "{functions}version";

script::LoadedFunctions& FunctionsOf(Host& host);

struct NewLibrary {
  std::string_view source;
  bool replaces = false;                               // Replaces a library with the same name.
  absl::Duration time_max = absl::InfiniteDuration();  // For running the source.
};

// Runs the source of a library and adds the library. InvalidArgument or AlreadyExists with Redis's
// message if it has errors or is there already, ResourceExhausted if there is no room for it.
absl::Status AddLibrary(Call& call, const NewLibrary& added, script::FunctionLibraries* libraries);

// The libraries in the keyspace. They stay in place until another function of this file is called.
absl::StatusOr<const script::FunctionLibraries*> ReadFunctions(Call& call);

// Replaces the libraries in the keyspace.
absl::Status StoreFunctions(Call& call, script::FunctionLibraries libraries);

}  // namespace nokv::command
