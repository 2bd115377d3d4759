#include "gateway/command/scripts/function_store.h"

#include "gateway/command/host.h"
#include "gateway/command/scripts/script_calls.h"
#include "gateway/rdb/function_dump.h"
#include "gateway/script/scripts.h"
#include "gateway/script/sha1.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using script::FunctionLibraries;
using script::FunctionLibrary;

constexpr std::string_view kFunctionsKey = "{functions}";

// Returns the library with this source if it is loaded, because loading it again takes time.
std::shared_ptr<const FunctionLibrary> FindLoaded(Host& host, std::string_view source) {
  const absl::StatusOr<script::LibraryHeader> header = script::ReadLibraryHeader(source);
  if (!header.ok()) return nullptr;
  const FunctionLibraries::ByName& loaded = FunctionsOf(host).libraries().all();
  const auto found = loaded.find(header->name);
  return found != loaded.end() && found->second->source() == source ? found->second : nullptr;
}

absl::StatusOr<FunctionLibraries> LoadAll(Call& call, std::string_view dump) {
  ASSIGN_OR_RETURN(const std::vector<std::string> sources, LoadLibraryDump(dump));
  FunctionLibraries libraries;
  for (const std::string& source : sources) {
    if (std::shared_ptr<const FunctionLibrary> loaded = FindLoaded(call.host, source)) {
      RETURN_IF_ERROR(libraries.Join(FunctionLibraries(std::move(loaded)), {}));
    } else {
      RETURN_IF_ERROR(AddLibrary(call, {.source = source}, &libraries));
    }
  }
  return libraries;
}

absl::Status PutText(Call& call, std::string_view key, std::string text) {
  std::shared_ptr<const std::string> owner = call.keyspace.Adopt(std::move(text));
  const std::string_view payload = *owner;
  return call.keyspace.Put(backend::kSystemDatabase, key,
                           {.payload = payload, .owner = std::move(owner)});
}

}  // namespace

script::LoadedFunctions& FunctionsOf(Host& host) {
  if (host.functions == nullptr) {
    host.functions = std::make_shared<script::LoadedFunctions>(host.clock, script::kScriptBytesMax);
  }
  return *host.functions;
}

absl::Status AddLibrary(Call& call, const NewLibrary& added, FunctionLibraries* libraries) {
  ASSIGN_OR_RETURN(const script::LibraryHeader header, script::ReadLibraryHeader(added.source));
  if (!added.replaces && libraries->all().contains(header.name)) {
    return AlreadyExistsError("Library '{}' already exists", header.name);
  }
  ScriptCalls calls(call, true);
  uint64_t end_nanos = call.host.scripts_end_nanos;
  if (added.time_max != absl::InfiniteDuration()) {
    const auto nanos_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(added.time_max));
    end_nanos = std::min(end_nanos, call.host.clock.MonotonicNanos() + nanos_max);
  }
  ASSIGN_OR_RETURN(std::shared_ptr<const FunctionLibrary> library,
                   FunctionsOf(call.host).Load(added.source, calls, end_nanos));
  return libraries->Join(FunctionLibraries(std::move(library)), {.replaces = added.replaces});
}

absl::StatusOr<const FunctionLibraries*> ReadFunctions(Call& call) {
  script::LoadedFunctions& loaded = FunctionsOf(call.host);
  const auto find = [&call](std::string_view key) {
    return call.keyspace.Find(backend::kSystemDatabase, key);
  };
  ASSIGN_OR_RETURN(const backend::Object* found, find(kFunctionVersionKey));
  const std::string_view version = found == nullptr ? "" : found->payload;
  if (version == loaded.version()) return &loaded.libraries();
  if (found == nullptr) {
    loaded.Set({}, "");
    return &loaded.libraries();
  }
  ASSIGN_OR_RETURN(found, find(kFunctionsKey));
  absl::StatusOr<FunctionLibraries> libraries =
      LoadAll(call, found == nullptr ? "" : found->payload);
  if (!libraries.ok()) {
    return UnavailableError("the libraries of functions can't be loaded: {}",
                            StdView(libraries.status().message()));
  }
  loaded.Set(*std::move(libraries), std::string(version));
  return &loaded.libraries();
}

absl::Status StoreFunctions(Call& call, FunctionLibraries libraries) {
  if (libraries.all().empty()) {
    RETURN_IF_ERROR(call.keyspace.Remove(backend::kSystemDatabase, kFunctionVersionKey).status());
    RETURN_IF_ERROR(call.keyspace.Remove(backend::kSystemDatabase, kFunctionsKey).status());
    FunctionsOf(call.host).Set({}, "");
    return absl::OkStatus();
  }
  std::vector<std::string_view> sources;
  for (const auto& [name, library] : libraries.all()) sources.push_back(library->source());
  std::string dump = DumpLibraries(sources);
  std::string version = script::Sha1Hex(dump);
  RETURN_IF_ERROR(PutText(call, kFunctionsKey, std::move(dump)));
  RETURN_IF_ERROR(PutText(call, kFunctionVersionKey, version));
  FunctionsOf(call.host).Set(std::move(libraries), std::move(version));
  return absl::OkStatus();
}

}  // namespace nokv::command
