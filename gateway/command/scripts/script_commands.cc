// EVAL, EVALSHA, FCALL and SCRIPT.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/scripts/function_store.h"
#include "gateway/command/scripts/script_calls.h"
#include "gateway/command/scripts/shared_scripts.h"
#include "gateway/script/scripts.h"

#include <optional>

namespace nokv::command {
namespace {

constexpr std::string_view kUnknownScript = "NOSCRIPT No matching script. Please use EVAL.";
constexpr std::string_view kMayWriteError =
    "ERR Can not execute a script with write flag using *_ro command.";

struct EvalKind {
  bool is_by_sha = false;
  bool is_read_only = false;
};

// Reads the number of keys from argument 2. Returns nothing after replying with an error.
std::optional<size_t> ReadKeyCount(Call& call, std::string_view error = kNotAnInteger) {
  const std::optional<int64_t> count = ReadInteger(call, call.arguments[2], error);
  if (!count) return std::nullopt;
  if (*count > static_cast<int64_t>(call.arguments.size()) - 3) {
    call.reply.Error("ERR Number of keys can't be greater than number of args");
  } else if (*count < 0) {
    call.reply.Error("ERR Number of keys can't be negative");
  } else {
    return static_cast<size_t>(*count);
  }
  return std::nullopt;
}

// Returns null after replying with an error.
absl::StatusOr<const script::Script*> ScriptToRun(Call& call, const EvalKind& kind) {
  if (!kind.is_by_sha) return LoadScript(call, call.arguments[1]);
  absl::StatusOr<const script::Script*> found = FindScript(call, call.arguments[1]);
  // EVAL works even while the stored scripts are unavailable.
  if (found.ok() ? *found != nullptr : !absl::IsUnavailable(found.status())) return found;
  call.reply.Error(kUnknownScript);
  return nullptr;
}

absl::Status RunScript(Call& call, const EvalKind& kind) {
  const ScriptDeadline deadline(call);
  const std::optional<size_t> keys = ReadKeyCount(call);
  if (!keys) return absl::OkStatus();
  ASSIGN_OR_RETURN(const script::Script* const script, ScriptToRun(call, kind));
  if (script == nullptr) return absl::OkStatus();
  if (kind.is_read_only && script->has_header && !script->is_read_only) {
    call.reply.Error(kMayWriteError);
    return absl::OkStatus();
  }
  if (!MayRunScript(call, deadline)) return absl::OkStatus();
  ScriptCalls calls(call, kind.is_read_only || script->is_read_only);
  if (script->has_header && !calls.Admit(script->allows_oom)) return absl::OkStatus();
  return call.host.scripting.scripts->Run({.function = script->function,
                                           .name = script->sha,
                                           .keys = call.arguments.subspan(3, *keys),
                                           .arguments = call.arguments.subspan(3 + *keys),
                                           .seed = call.random,
                                           .end_nanos = deadline.end_nanos(),
                                           .fails_when_late = call.host.backend.has_other_writers(),
                                           .commands = calls},
                                          call.reply);
}

absl::Status CallFunction(Call& call, const EvalKind& kind) {
  const ScriptDeadline deadline(call);
  ASSIGN_OR_RETURN(const script::FunctionLibraries* libraries, ReadFunctions(call));
  const script::FoundFunction found = libraries->Find(call.arguments[1]);
  if (found.function == nullptr) {
    call.reply.Error("ERR Function not found");
    return absl::OkStatus();
  }
  const std::optional<size_t> keys = ReadKeyCount(call, "ERR Bad number of keys provided");
  if (!keys) return absl::OkStatus();
  const bool is_read_only = found.function->is_read_only();
  if (kind.is_read_only && !is_read_only) {
    call.reply.Error(kMayWriteError);
    return absl::OkStatus();
  }
  if (!MayRunScript(call, deadline)) return absl::OkStatus();
  ScriptCalls calls(call, is_read_only);
  if (!calls.Admit(found.function->allows_oom())) return absl::OkStatus();
  return FunctionsOf(call).Run({.function = found.function->function,
                                .name = found.function->name,
                                .keys = call.arguments.subspan(3, *keys),
                                .arguments = call.arguments.subspan(3 + *keys),
                                .seed = call.random,
                                .end_nanos = deadline.end_nanos(),
                                .fails_when_late = call.host.backend.has_other_writers(),
                                .commands = calls},
                               call.reply);
}

}  // namespace

absl::Status Eval(Call& call) { return RunScript(call, {}); }

absl::Status EvalRo(Call& call) { return RunScript(call, {.is_read_only = true}); }

absl::Status EvalSha(Call& call) { return RunScript(call, {.is_by_sha = true}); }

absl::Status EvalShaRo(Call& call) {
  return RunScript(call, {.is_by_sha = true, .is_read_only = true});
}

absl::Status Fcall(Call& call) { return CallFunction(call, {}); }

absl::Status FcallRo(Call& call) { return CallFunction(call, {.is_read_only = true}); }

absl::Status ScriptDebug(Call& call) {
  const std::string_view mode = call.arguments[2];
  if (IsWord(mode, "no")) {
    call.reply.Ok();
  } else if (IsWord(mode, "yes") || IsWord(mode, "sync")) {
    call.reply.Error("ERR NoKV: scripts can't be debugged");
  } else {
    call.reply.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
  }
  return absl::OkStatus();
}

absl::Status ScriptExists(Call& call) {
  const auto hashes = call.arguments.subspan(2);
  call.reply.Array(hashes.size());
  for (const std::string_view sha : hashes) {
    ASSIGN_OR_RETURN(const script::Script* const script, FindScript(call, sha));
    call.reply.Integer(script != nullptr ? 1 : 0);
  }
  return absl::OkStatus();
}

absl::Status ScriptFlush(Call& call) {
  const auto modes = call.arguments.subspan(2);
  const bool is_right = modes.empty() || (modes.size() == 1 &&
                                          (IsWord(modes[0], "sync") || IsWord(modes[0], "async")));
  if (is_right) {
    RETURN_IF_ERROR(FlushScripts(call));
    call.reply.Ok();
  } else {
    call.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  return absl::OkStatus();
}

// Scripts that run for too long are stopped anyway.
absl::Status ScriptKill(Call& call) {
  call.reply.Error("NOTBUSY No scripts in execution right now.");
  return absl::OkStatus();
}

absl::Status ScriptLoad(Call& call) { return KeepScript(call, call.arguments[2]); }

}  // namespace nokv::command
