#include "gateway/command/scripts/script_calls.h"

#include "gateway/command/effects/additions.h"
#include "gateway/command/host.h"
#include "gateway/command/key_events.h"
#include "gateway/command/write_check.h"

#include <algorithm>

namespace nokv::command {
namespace {

// Returns the command or subcommand that the words name, or null. `named` is the command that the
// first word names.
const Command* FindCalled(const Command* named, std::span<const std::string_view> words) {
  const bool is_complete = named == nullptr || named->subcommands.empty() || words.size() == 1;
  return is_complete ? named : FindSubcommand(*named, words[1]);
}

// Redis's error if a script may not call the command like this; empty if it may.
std::string_view WhyNotCalled(const Command* command, size_t words, bool is_read_only) {
  if (command == nullptr) return "ERR Unknown Redis command called from script";
  if (!HasArity(*command, words)) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if ((command->flags & kNoScript) != 0) return "ERR This Redis command is not allowed from script";
  if (is_read_only && IsWrite(*command)) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  return {};
}

// ResourceExhausted if the values of a script need too much memory.
absl::Status CheckMemory(size_t bytes) {
  if (bytes <= kBlockBytesMax) return absl::OkStatus();
  return ResourceExhaustedError("the values of a script need more than {} bytes of memory",
                                kBlockBytesMax);
}

}  // namespace

ScriptCalls::ScriptCalls(Call& call, bool is_read_only)
    : call_(call), is_read_only_(is_read_only), database_(call.database), random_(call.random) {
  session_.id = call.session.id;
  session_.is_authenticated = true;
  session_.peer_address = "lua";  // For MONITOR.
}

absl::Status ScriptCalls::Run(std::span<const std::string_view> words, resp::Protocol protocol,
                              std::string* reply) {
  resp::Writer writer(reply, protocol);
  const Command* const named = FindCommand(words[0]);
  const Command* const command = FindCalled(named, words);
  const std::string_view error = WhyNotCalled(command, words.size(), is_read_only_);
  if (!error.empty()) {
    writer.Error(error);
    return absl::OkStatus();
  }
  // The keyspace may use the words until the batch ends, but Lua frees its strings earlier. A
  // script can pass one large string thousands of times, so the copies can need more memory than
  // the script itself.
  size_t bytes = call_.keyspace.kept_bytes();
  for (const std::string_view word : words) bytes += word.size();
  RETURN_IF_ERROR(CheckMemory(bytes));
  words_.clear();
  for (const std::string_view word : words) words_.push_back(call_.keyspace.Keep(word));
  session_.protocol = protocol;
  Call inner{.arguments = words_,
             .named = named,
             .command = command,
             .database = database_,
             .is_authenticated = true,
             .is_executed = true,
             .is_repeated = call_.is_repeated,
             .random = random_++,
             .is_scripted = true,
             .trace = call_.trace,
             .session = session_,
             .host = call_.host,
             .keyspace = call_.keyspace,
             .reply = writer};
  if (!CheckKeysFit(inner, *command)) return absl::OkStatus();
  RETURN_IF_ERROR(RunHandler(inner));
  // As in Redis, the keys that the script declares are tracked, and not those that it reads.
  if (call_.is_tracked && (command->flags & kReadOnly) != 0) NoteReads(call_);
  NoteAdditions(call_.host.waiters, *command, database_, words_);
  database_ = inner.database;
  return CheckMemory(call_.keyspace.kept_bytes() + call_.host.outbox.size_bytes() + reply->size());
}

bool ScriptCalls::HasCommand(std::span<const std::string_view> words) const {
  return FindCalled(FindCommand(words[0]), words) != nullptr;
}

// As in Redis with its default settings, only notices and warnings are logged.
void ScriptCalls::Log(script::LogLevel level, std::string_view text) {
  if (level < script::LogLevel::kNotice) return;
  std::string line = fmt::format("script of client {}: {}", call_.session.id,
                                 text.substr(0, script::kLogBytesMax));
  std::replace_if(
      line.begin(), line.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  call_.host.log(line);
}

absl::StatusOr<bool> MayRunScript(Call& call) {
  if (call.host.clock.MonotonicNanos() < call.host.scripts_end_nanos) return true;
  if (call.host.backend.has_other_writers()) {
    return UnavailableError("not executed: earlier commands used up the time");
  }
  call.reply.Error("BUSY NoKV: not executed, because other scripts have run for too long");
  return false;
}

}  // namespace nokv::command
