// The two strings in which a keyspace has its libraries of functions: see function_store.h.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/rdb/function_dump.h"
#include "gateway/script/function_library.h"
#include "gateway/script/sha1.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

inline constexpr std::string_view kFunctionVersionKey = "{functions}version";

// Returns the string at kFunctionsKey.
inline std::string DumpOfLibraries(const script::FunctionLibraries& libraries) {
  std::vector<std::string_view> sources;
  for (const auto& [name, library] : libraries.all()) sources.push_back(library->source());
  return DumpLibraries(sources);
}

// Returns the string at kFunctionVersionKey.
inline std::string VersionOfLibraries(std::string_view dump) { return script::Sha1Hex(dump); }

}  // namespace nokv::command
