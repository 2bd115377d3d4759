#include "gateway/command/scripts/script_calls.h"

#include "gateway/command/access/checks.h"
#include "gateway/command/effects/additions.h"
#include "gateway/command/handlers.h"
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
std::string_view WhyNotCalled(const Command* command, size_t words) {
  if (command == nullptr) return "ERR Unknown Redis command called from script";
  if (!HasArity(*command, words)) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if ((command->flags & kNoScript) != 0) return "ERR This Redis command is not allowed from script";
  return {};
}

// Replies with an error and returns false if the user or the kind of script forbids the call.
bool CheckScriptMayCall(Call& call, bool is_read_only) {
  std::string error = call.permissions == nullptr ? "" : WhyDenied(call, *call.command);
  if (error.empty() && is_read_only && IsWrite(*call.command)) {
    error = "ERR Write commands are not allowed from read-only scripts.";
  }
  if (!error.empty()) call.reply.Error(error);
  return error.empty();
}

// Runs only the handler, so there are no keyspace events and no statistics.
absl::Status RunInDryRun(Call& call) {
  const Handler handler = call.command->handler;
  if (handler == PublishToChannel || handler == PublishToShardChannel) {
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  const size_t reply_start = call.reply.output_bytes();
  absl::Status status = handler(call);
  if (!absl::IsCancelled(status)) return status;
  call.reply.Undo(reply_start);
  call.reply.Null();
  return absl::OkStatus();
}

// Replaces a nil, or the elements of an array that has only nils.
void ReplaceNils(std::string_view guess, resp::Protocol protocol, std::string* reply) {
  std::string nil;
  resp::Writer(&nil, protocol).Null();
  const size_t start = reply->starts_with('*') ? reply->find('\n') + 1 : 0;
  size_t nils = 0;
  for (std::string_view rest = std::string_view(*reply).substr(start); !rest.empty(); ++nils) {
    if (!rest.starts_with(nil)) return;
    rest.remove_prefix(nil.size());
  }
  reply->resize(start);
  resp::Writer writer(reply, protocol);
  for (size_t i = 0; i < nils; ++i) writer.Bulk(guess);
}

}  // namespace

ScriptCalls::ScriptCalls(Call& call, bool is_read_only)
    : call_(call),
      is_read_only_(is_read_only),
      budget_(call, "the values of a script"),
      database_(call.database),
      random_(call.random) {
  session_.id = call.session.id;
  session_.is_authenticated = true;
  session_.leaves_access_times = call.session.leaves_access_times;
  session_.peer_address = "lua";  // For MONITOR.
}

bool ScriptCalls::Admit(bool allows_oom) {
  is_admitted_ = allows_oom || is_read_only_ || !call_.host.is_full();
  if (!is_admitted_) call_.reply.Error(kOutOfMemory);
  return is_admitted_;
}

absl::Status ScriptCalls::Run(std::span<const std::string_view> words, resp::Protocol protocol,
                              std::string* reply) {
  resp::Writer writer(reply, protocol);
  const Command* const named = FindCommand(words[0]);
  const Command* const command = FindCalled(named, words);
  const std::string_view error = WhyNotCalled(command, words.size());
  if (!error.empty()) {
    writer.Error(error);
    return absl::OkStatus();
  }
  // The keyspace may use the words until the batch ends, but Lua frees its strings earlier. A
  // script can pass one large string thousands of times, so the copies can need more memory than
  // the script itself.
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  RETURN_IF_ERROR(budget_.Check(bytes));
  words_.clear();
  for (const std::string_view word : words) words_.push_back(call_.keyspace.Keep(word));
  session_.protocol = protocol;
  const bool is_dry_run = call_.keyspace.is_dry_run();
  Call inner{.arguments = words_,
             .named = named,
             .command = command,
             .database = database_,
             .is_authenticated = true,
             .is_executed = true,
             .is_repeated = call_.is_repeated || is_dry_run,
             .random = random_++,
             .is_scripted = true,
             .trace = is_dry_run ? nullptr : call_.trace,
             .permissions = call_.permissions,
             .session = session_,
             .host = call_.host,
             .keyspace = call_.keyspace,
             .reply = writer};
  if (!CheckScriptMayCall(inner, is_read_only_) || !CheckKeysFit(inner, *command)) {
    return absl::OkStatus();
  }
  if (!is_admitted_ && (command->flags & kDenyOom) != 0 && call_.host.is_full()) {
    writer.Error(kOutOfMemory);
    return absl::OkStatus();
  }
  is_admitted_ |= (command->flags & kWrite) != 0;
  RETURN_IF_ERROR(is_dry_run ? RunInDryRun(inner) : RunHandler(inner));
  if (!call_.guess.empty()) ReplaceNils(call_.guess, protocol, reply);
  if (!is_dry_run) {
    // As in Redis, the keys that the script declares are tracked, and not those that it reads.
    if (call_.is_tracked && (command->flags & kReadOnly) != 0) NoteReads(call_);
    NoteAdditions(call_.host.clients.waiters, *command, database_, words_);
  }
  database_ = inner.database;
  return budget_.Check(reply->size());
}

bool ScriptCalls::HasCommand(std::span<const std::string_view> words) const {
  return FindCalled(FindCommand(words[0]), words) != nullptr;
}

bool ScriptCalls::MayRun(std::span<const std::string_view> words) const {
  if (call_.permissions == nullptr) return true;
  const Command* const command = FindCalled(FindCommand(words[0]), words);
  return !FindDenial(call_.host, *call_.permissions, *command, words, database_);
}

// As in Redis with its default settings, only notices and warnings are logged.
void ScriptCalls::Log(script::LogLevel level, std::string_view text) {
  if (level < script::LogLevel::kNotice || call_.keyspace.is_dry_run()) return;
  std::string line = fmt::format("script of client {}: {}", call_.session.id,
                                 text.substr(0, script::kLogBytesMax));
  std::replace_if(
      line.begin(), line.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  call_.host.scripting.log(line);
}

ScriptDeadline::ScriptDeadline(const Call& call)
    : keyspace_(call.keyspace),
      end_nanos_(call.host.scripting.end_nanos),
      waited_before_nanos_(call.keyspace.waited_nanos()) {}

uint64_t ScriptDeadline::end_nanos() const {
  const uint64_t waited_nanos = keyspace_.waited_nanos() - waited_before_nanos_;
  return end_nanos_ + std::min(waited_nanos, UINT64_MAX - end_nanos_);
}

bool MayRunScript(Call& call, const ScriptDeadline& deadline) {
  if (call.host.clock.MonotonicNanos() < deadline.end_nanos()) return true;
  call.reply.Error("BUSY NoKV: not executed, because other scripts have run for too long");
  return false;
}

}  // namespace nokv::command
