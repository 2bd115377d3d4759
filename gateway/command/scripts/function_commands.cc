// FUNCTION. FCALL is in script_commands.cc.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/scripts/function_store.h"
#include "gateway/command/scripts/script_calls.h"
#include "gateway/rdb/function_dump.h"
#include "gateway/script/script_flags.h"

#include <algorithm>
#include <bit>
#include <optional>

namespace nokv::command {
namespace {

using script::FunctionLibraries;
using script::FunctionLibrary;
using script::RegisteredFunction;

constexpr uint64_t kLoadNanosMax = 500'000'000;  // For FUNCTION LOAD, as in Redis.

// Replies with the error that a library has caused.
void AnswerError(Call& call, const absl::Status& status) {
  call.reply.Error(fmt::format("ERR {}", StdView(status.message())));
}

struct ListOptions {
  std::optional<std::string_view> pattern = {};
  bool has_code = false;
};

// Returns nothing after an error reply.
std::optional<ListOptions> ReadListOptions(Call& call) {
  ListOptions options;
  const auto words = call.arguments.subspan(2);
  for (size_t i = 0; i < words.size(); ++i) {
    if (!options.has_code && IsWord(words[i], "withcode")) {
      options.has_code = true;
    } else if (options.pattern || !IsWord(words[i], "libraryname")) {
      call.reply.Error(fmt::format("ERR Unknown argument {}", words[i]));
      return std::nullopt;
    } else if (++i == words.size()) {
      call.reply.Error("ERR library name argument was not given");
      return std::nullopt;
    } else {
      options.pattern = words[i];
    }
  }
  return options;
}

void ShowFunction(const RegisteredFunction& function, resp::Writer& reply) {
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(function.name);
  reply.Bulk("description");
  if (function.description) {
    reply.Bulk(*function.description);
  } else {
    reply.Null();
  }
  reply.Bulk("flags");
  reply.Set(static_cast<size_t>(std::popcount(function.flags)));
  for (size_t i = 0; i < script::kScriptFlags.size(); ++i) {
    if ((function.flags >> i & 1) != 0) reply.Simple(script::kScriptFlags[i]);
  }
}

void ShowLibrary(const FunctionLibrary& library, const ListOptions& options, resp::Writer& reply) {
  reply.Map(options.has_code ? 4 : 3);
  reply.Bulk("library_name");
  reply.Bulk(library.name());
  reply.Bulk("engine");
  reply.Bulk("LUA");
  reply.Bulk("functions");
  reply.Array(library.functions().size());
  for (const RegisteredFunction& function : library.functions()) ShowFunction(function, reply);
  if (!options.has_code) return;
  reply.Bulk("library_code");
  reply.Bulk(library.source());
}

enum class RestorePolicy : uint8_t { kFlush, kAppend, kReplace };

// Returns nothing after an error reply.
std::optional<RestorePolicy> ReadPolicy(Call& call) {
  if (call.arguments.size() == 3) return RestorePolicy::kAppend;
  if (call.arguments.size() > 4) {
    AnswerWrongCount(call);
    return std::nullopt;
  }
  const std::string_view word = call.arguments[3];
  if (IsWord(word, "flush")) return RestorePolicy::kFlush;
  if (IsWord(word, "append")) return RestorePolicy::kAppend;
  if (IsWord(word, "replace")) return RestorePolicy::kReplace;
  call.reply.Error(
      "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  return std::nullopt;
}

// Adds the libraries of the dump to `libraries`. With kFlush, removes all others.
absl::Status Restore(Call& call, RestorePolicy policy, uint64_t end_nanos,
                     FunctionLibraries* libraries) {
  ASSIGN_OR_RETURN(const std::vector<std::string> sources, LoadLibraryDump(call.arguments[2]));
  FunctionLibraries restored;
  for (const std::string& source : sources) {
    RETURN_IF_ERROR(AddLibrary(call, {.source = source, .end_nanos = end_nanos}, &restored));
  }
  if (policy == RestorePolicy::kFlush) *libraries = {};
  return libraries->Join(restored, {.replaces = policy == RestorePolicy::kReplace});
}

}  // namespace

absl::Status FunctionDelete(Call& call) {
  ASSIGN_OR_RETURN(const FunctionLibraries* found, ReadFunctions(call));
  FunctionLibraries libraries = *found;
  // Clients of Redis Cluster send the command to each gateway, but these share their libraries.
  if (!libraries.Remove(call.arguments[2]) && !call.host.is_in_cluster_mode()) {
    call.reply.Error("ERR Library not found");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(StoreFunctions(call, std::move(libraries)));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status FunctionDump(Call& call) {
  ASSIGN_OR_RETURN(const FunctionLibraries* libraries, ReadFunctions(call));
  std::vector<std::string_view> sources;
  for (const auto& [name, library] : libraries->all()) sources.push_back(library->source());
  call.reply.Bulk(DumpLibraries(sources));
  return absl::OkStatus();
}

absl::Status FunctionFlush(Call& call) {
  const auto modes = call.arguments.subspan(2);
  if (modes.size() > 1) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  if (!modes.empty() && !IsWord(modes[0], "sync") && !IsWord(modes[0], "async")) {
    call.reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(StoreFunctions(call, {}));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status FunctionList(Call& call) {
  const std::optional<ListOptions> options = ReadListOptions(call);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(const FunctionLibraries* libraries, ReadFunctions(call));
  std::vector<const FunctionLibrary*> chosen;
  for (const auto& [name, library] : libraries->all()) {
    const bool is_chosen =
        !options->pattern || GlobMatches(*options->pattern, name, {.ignores_case = true});
    if (is_chosen) chosen.push_back(library.get());
  }
  call.reply.Array(chosen.size());
  for (const FunctionLibrary* library : chosen) ShowLibrary(*library, *options, call.reply);
  return absl::OkStatus();
}

absl::Status FunctionLoad(Call& call) {
  const auto options = call.arguments.subspan(2, call.arguments.size() - 3);
  for (const std::string_view option : options) {
    if (IsWord(option, "replace")) continue;
    call.reply.Error(fmt::format("ERR Unknown option given: {}", option));
    return absl::OkStatus();
  }
  const ScriptDeadline deadline(call);
  ASSIGN_OR_RETURN(const FunctionLibraries* found, ReadFunctions(call));
  if (!MayRunScript(call, deadline)) return absl::OkStatus();
  FunctionLibraries libraries = *found;
  const std::string_view source = call.arguments.back();
  const uint64_t end_nanos =
      std::min(deadline.end_nanos(), call.host.clock.MonotonicNanos() + kLoadNanosMax);
  // Clients of Redis Cluster send the command to each gateway, but these share their libraries.
  const bool is_repetition =
      call.host.is_in_cluster_mode() &&
      std::any_of(libraries.all().begin(), libraries.all().end(),
                  [&](const auto& named) { return named.second->source() == source; });
  const absl::Status status = AddLibrary(
      call,
      {.source = source, .replaces = !options.empty() || is_repetition, .end_nanos = end_nanos},
      &libraries);
  if (!status.ok()) {
    AnswerError(call, status);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(StoreFunctions(call, std::move(libraries)));
  call.reply.Bulk(script::ReadLibraryHeader(source)->name);
  return absl::OkStatus();
}

absl::Status FunctionRestore(Call& call) {
  const std::optional<RestorePolicy> policy = ReadPolicy(call);
  if (!policy) return absl::OkStatus();
  const ScriptDeadline deadline(call);
  ASSIGN_OR_RETURN(const FunctionLibraries* found, ReadFunctions(call));
  if (!MayRunScript(call, deadline)) return absl::OkStatus();
  FunctionLibraries libraries = *found;
  const absl::Status status = Restore(call, *policy, deadline.end_nanos(), &libraries);
  if (!status.ok()) {
    AnswerError(call, status);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(StoreFunctions(call, std::move(libraries)));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status FunctionStats(Call& call) {
  ASSIGN_OR_RETURN(const FunctionLibraries* libraries, ReadFunctions(call));
  resp::Writer& reply = call.reply;
  reply.Map(2);
  reply.Bulk("running_script");
  reply.Null();
  reply.Bulk("engines");
  reply.Map(1);
  reply.Bulk("LUA");
  reply.Map(2);
  reply.Bulk("libraries_count");
  reply.Integer(static_cast<int64_t>(libraries->all().size()));
  reply.Bulk("functions_count");
  reply.Integer(static_cast<int64_t>(libraries->functions()));
  return absl::OkStatus();
}

}  // namespace nokv::command
