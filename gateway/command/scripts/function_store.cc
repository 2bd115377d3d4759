#include "gateway/command/scripts/function_store.h"

#include "gateway/command/host.h"
#include "gateway/command/scripts/script_calls.h"
#include "gateway/rdb/function_dump.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using script::FunctionLibraries;
using script::FunctionLibrary;

script::LoadedFunctions& RealFunctionsOf(Host& host) {
  if (host.scripting.functions == nullptr) {
    host.scripting.functions =
        std::make_shared<script::LoadedFunctions>(host.clock, host.scripting.bytes_max);
  }
  return *host.scripting.functions;
}

// Returns the version of the libraries in the keyspace; empty if there are none. In a dry run the
// key may only seem absent. The best guess is then that the libraries haven't changed.
absl::StatusOr<std::string_view> ReadFunctionVersion(Call& call) {
  ASSIGN_OR_RETURN(const backend::Object* found,
                   call.keyspace.Find(backend::kSystemDatabase, kFunctionVersionKey));
  if (found != nullptr) return found->payload;
  if (!call.keyspace.is_dry_run()) return std::string_view();
  return std::string_view(RealFunctionsOf(call.host).version());
}

// Returns the libraries of this version, as FUNCTION DUMP does.
absl::StatusOr<std::string> ReadFunctionDump(Call& call, std::string_view version) {
  if (version.empty()) return DumpOfLibraries(FunctionLibraries());
  const script::LoadedFunctions& real = RealFunctionsOf(call.host);
  if (version == real.version()) return DumpOfLibraries(real.libraries());
  ASSIGN_OR_RETURN(const backend::Object* found,
                   call.keyspace.Find(backend::kSystemDatabase, kFunctionsKey));
  if (found != nullptr) return std::string(found->payload);
  if (!call.keyspace.is_dry_run()) return std::string();
  return absl::CancelledError("the libraries of functions are not fetched yet");
}

// Returns the library with this source if it is loaded, because loading it again takes time.
std::shared_ptr<const FunctionLibrary> FindLoaded(Call& call, std::string_view source) {
  const absl::StatusOr<script::LibraryHeader> header = script::ReadLibraryHeader(source);
  if (!header.ok()) return nullptr;
  const FunctionLibraries::ByName& loaded = FunctionsOf(call).libraries().all();
  const auto found = loaded.find(header->name);
  return found != loaded.end() && found->second->source() == source ? found->second : nullptr;
}

absl::StatusOr<FunctionLibraries> LoadAll(Call& call, std::string_view dump, uint64_t end_nanos) {
  ASSIGN_OR_RETURN(const std::vector<std::string> sources, LoadLibraryDump(dump));
  FunctionLibraries libraries;
  for (const std::string& source : sources) {
    if (std::shared_ptr<const FunctionLibrary> loaded = FindLoaded(call, source)) {
      RETURN_IF_ERROR(libraries.Join(FunctionLibraries(std::move(loaded)), {}));
    } else {
      RETURN_IF_ERROR(AddLibrary(call, {.source = source, .end_nanos = end_nanos}, &libraries));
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

script::LoadedFunctions& FunctionsOf(Call& call) {
  script::LoadedFunctions& real = RealFunctionsOf(call.host);
  return call.keyspace.is_dry_run() ? real.ForDryRuns() : real;
}

absl::Status AddLibrary(Call& call, const NewLibrary& added, FunctionLibraries* libraries) {
  ASSIGN_OR_RETURN(const script::LibraryHeader header, script::ReadLibraryHeader(added.source));
  if (!added.replaces && libraries->all().contains(header.name)) {
    return AlreadyExistsError("Library '{}' already exists", header.name);
  }
  ScriptCalls calls(call, true);
  ASSIGN_OR_RETURN(std::shared_ptr<const FunctionLibrary> library,
                   FunctionsOf(call).Load(added.source, calls, added.end_nanos));
  return libraries->Join(FunctionLibraries(std::move(library)), {.replaces = added.replaces});
}

absl::StatusOr<const FunctionLibraries*> ReadFunctions(Call& call) {
  const ScriptDeadline deadline(call);
  script::LoadedFunctions& loaded = FunctionsOf(call);
  ASSIGN_OR_RETURN(const std::string_view current, ReadFunctionVersion(call));
  if (current == loaded.version()) return &loaded.libraries();
  std::string version(current);  // The next read may suspend the command.
  ASSIGN_OR_RETURN(const std::string dump, ReadFunctionDump(call, version));
  absl::StatusOr<FunctionLibraries> libraries = LoadAll(call, dump, deadline.end_nanos());
  if (!libraries.ok()) {
    return UnavailableError("the libraries of functions can't be loaded: {}",
                            StdView(libraries.status().message()));
  }
  loaded.Set(*std::move(libraries), std::move(version));
  return &loaded.libraries();
}

absl::Status StoreFunctions(Call& call, FunctionLibraries libraries) {
  if (libraries.all().empty()) {
    RETURN_IF_ERROR(call.keyspace.Remove(backend::kSystemDatabase, kFunctionVersionKey).status());
    RETURN_IF_ERROR(call.keyspace.Remove(backend::kSystemDatabase, kFunctionsKey).status());
    FunctionsOf(call).Set({}, "");
    return absl::OkStatus();
  }
  std::string dump = DumpOfLibraries(libraries);
  std::string version = VersionOfLibraries(dump);
  RETURN_IF_ERROR(PutText(call, kFunctionsKey, std::move(dump)));
  RETURN_IF_ERROR(PutText(call, kFunctionVersionKey, version));
  FunctionsOf(call).Set(std::move(libraries), std::move(version));
  return absl::OkStatus();
}

}  // namespace nokv::command
