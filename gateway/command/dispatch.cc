// Finds the command that a client's words name, checks the call, and runs the handler.
#include "gateway/backend/hot_key_error.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/command/access/acl_commands.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/access/user_job.h"
#include "gateway/command/arguments.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/key_events.h"
#include "gateway/command/key_traffic.h"
#include "gateway/command/key_usage.h"
#include "gateway/command/referrals.h"
#include "gateway/command/shown_words.h"
#include "gateway/command/trace.h"
#include "gateway/resp/integer.h"

#include <algorithm>

namespace nokv::command {
namespace {

// Limit in an error reply: for the name, and for all arguments together.
constexpr size_t kEchoedBytesMax = 128;

std::string_view BeforeZero(std::string_view text) { return text.substr(0, text.find('\0')); }

void AnswerUnknownCommand(Call& call) {
  std::string echoed;
  for (const std::string_view argument : ShownArgumentsOfUnknown(call.arguments)) {
    if (echoed.size() >= kEchoedBytesMax) break;
    echoed += '\'';
    echoed += BeforeZero(argument).substr(0, kEchoedBytesMax - (echoed.size() - 1));
    echoed += "' ";
  }
  call.reply.Error(fmt::format("ERR unknown command '{}', with args beginning with: {}",
                               BeforeZero(call.arguments[0]).substr(0, kEchoedBytesMax), echoed));
}

void AnswerUnknownSubcommand(Call& call, const Command& command) {
  call.reply.Error(fmt::format("ERR unknown subcommand '{}'. Try {} HELP.",
                               BeforeZero(call.arguments[1]).substr(0, kEchoedBytesMax),
                               Uppered(command.name)));
}

Statistics::PerCommand& FiguresOf(Call& call, const Command& command) {
  return call.host.statistics.per_command[PlaceOf(command)];
}

void Reject(Call& call, const Command& command, std::string_view error) {
  FiguresOf(call, command).rejected.Add();
  if (command.handler != Exec) return call.reply.Error(error);
  // Even a rejected EXEC ends the MULTI block.
  EndBlock(call.session);
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  call.reply.Error(fmt::format("EXECABORT Transaction discarded because of: {}", error));
}

// Returns true if a subscriber may call the command. With RESP2, the client could not tell other
// replies from messages.
bool MaySubscriberCall(const Call& call, const Command& command) {
  return call.reply.protocol() == resp::Protocol::kResp3 || (command.flags & kPushes) != 0 ||
         command.handler == Ping || command.handler == Quit || command.handler == Reset;
}

// True if the call only fetches the outcome of its change, which may have taken the client's own
// permissions away.
bool HasChangedUsers(const Call& call) {
  return call.has_waited && call.session.user_job != nullptr && call.session.user_job->edit;
}

// Replies with an error and returns false if the command can't be queued.
bool CheckMayQueue(Call& call, const Command& command) {
  if ((command.flags & kNoMulti) != 0) {
    Reject(call, command, "ERR Command not allowed inside a transaction");
    return false;
  }
  if (command.handler != AclSetUser && command.handler != AclDelUser) return true;
  Reject(call, command, "ERR NoKV: users can't be changed between MULTI and EXEC");
  return false;
}

bool CheckPermissions(Call& call, const Command& command) {
  if (HasChangedUsers(call)) return true;
  const std::string error = WhyDenied(call, command);
  if (!error.empty()) Reject(call, command, error);
  return error.empty();
}

// Finds and checks the command. Returns null if it has replied with an error.
const Command* Resolve(Call& call) {
  const Command* command = call.named;
  if (command == nullptr || !IsOffered(call.session, *command)) {
    call.host.statistics.unknown_commands.Add();
    AnswerUnknownCommand(call);
    return nullptr;
  }
  if (!command->subcommands.empty() && call.arguments.size() > 1) {
    const Command* subcommand = FindSubcommand(*command, call.arguments[1]);
    if (subcommand == nullptr || !IsOffered(call.session, *subcommand)) {
      AnswerUnknownSubcommand(call, *command);
      return nullptr;
    }
    command = subcommand;
  }
  if (!HasArity(*command, call.arguments.size())) {
    Reject(call, *command,
           fmt::format("ERR wrong number of arguments for '{}' command", command->name));
    return nullptr;
  }
  if (!call.is_authenticated && (command->flags & kNoAuth) == 0 && !HasChangedUsers(call)) {
    Reject(call, *command, "NOAUTH Authentication required.");
    return nullptr;
  }
  if (call.is_in_block && !CheckMayQueue(call, *command)) return nullptr;
  if (call.permissions != nullptr && !CheckPermissions(call, *command)) return nullptr;
  // If EXEC runs again, its first run may have made the client a subscriber.
  if (call.session.is_subscriber && !call.is_repeated && !MaySubscriberCall(call, *command)) {
    Reject(call, *command,
           fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
                       "QUIT / RESET are allowed in this context",
                       command->name));
    return nullptr;
  }
  return command;
}

// Replies with an error and returns false if a key of the command gets too many writes. A command
// that runs again was already admitted.
bool AdmitWrites(Call& call, const Command& command) {
  const KeyTraffic* const traffic = call.host.key_traffic;
  if (traffic == nullptr || !traffic->has_limit() || call.is_repeated) return true;
  const absl::Status status = traffic->Check(call, command);
  if (status.ok()) return true;
  Reject(call, command,
         fmt::format("{} NoKV: {}", backend::kHotKeyCode, StdView(status.message())));
  return false;
}

// Replies with an error and returns false if the command may add data, but there is no room.
bool CheckHasRoom(Call& call, const Command& command) {
  if (!call.host.is_full() || call.is_repeated) return true;
  uint32_t flags = command.flags;
  if (command.handler == Exec && call.session.block != nullptr) {
    for (const QueuedCommand& queued : call.session.block->commands) flags |= queued.command->flags;
  }
  if ((flags & kDenyOom) == 0) return true;
  Reject(call, command, kOutOfMemory);
  return false;
}

// Replies with MOVED and returns true if the client must send the command to another gateway.
bool Redirect(Call& call, const Command& command) {
  if (!call.host.is_in_cluster_mode() || (command.flags & kAsking) != 0) return false;
  const std::string error = RedirectionOf(call, command);
  if (!error.empty()) Reject(call, command, error);
  return !error.empty();
}

void Enqueue(Call& call, const Command& command) {
  call.reply.Simple("QUEUED");
  Block& block = *call.session.block;
  if (block.is_refused) return;  // EXEC will fail anyway.
  if (command.handler == Select) {
    const int64_t number = resp::ParseInteger(call.arguments[1]).value_or(-1);
    if (number >= 0 && number < backend::kDatabases) block.database = static_cast<int>(number);
  }
  QueuedCommand& queued = block.commands.emplace_back();
  queued.named = call.named;
  queued.command = &command;
  size_t bytes = 0;
  for (const std::string_view word : call.arguments) bytes += word.size();
  queued.bytes.reserve(bytes);
  queued.words.reserve(call.arguments.size());
  for (const std::string_view word : call.arguments) {
    const size_t start = queued.bytes.size();
    queued.bytes += word;
    queued.words.push_back(std::string_view(queued.bytes).substr(start));
  }
  block.bytes += sizeof(queued) + bytes + queued.words.size() * sizeof(std::string_view);
}

// Returns the index after the word KEYS, or the number of words if it is missing.
size_t FirstKeyOfMigrate(std::span<const std::string_view> words) {
  for (size_t i = 6; i < words.size(); ++i) {
    if (IsWord(words[i], "keys")) return i + 1;
    i += IsWord(words[i], "auth") ? 1 : IsWord(words[i], "auth2") ? 2 : 0;
  }
  return words.size();
}

}  // namespace

bool HasArity(const Command& command, size_t words) {
  const auto count = static_cast<int>(std::min<size_t>(words, INT32_MAX));
  return command.arity >= 0 ? count == command.arity : count >= -command.arity;
}

KeyPlaces PlacesOfKeys(const Command& command, std::span<const std::string_view> arguments) {
  const size_t count = arguments.size();
  if ((command.flags & kCountsKeys) != 0 && count > 2) {
    const int64_t keys = resp::ParseInteger(arguments[2]).value_or(0);
    const auto keys_max = static_cast<int64_t>(count - 3);
    return {.first = 3, .end = 3 + static_cast<size_t>(std::clamp<int64_t>(keys, 0, keys_max))};
  }
  if ((command.flags & kNamesStreams) != 0) {
    const auto found = std::find_if(arguments.begin(), arguments.end(),
                                    [](std::string_view word) { return IsWord(word, "streams"); });
    const auto first = static_cast<size_t>(found - arguments.begin()) + 1;
    return {.first = first, .end = first + (count - std::min(first, count)) / 2};
  }
  if (command.handler == Migrate && count > 3 && arguments[3].empty()) {
    return {.first = FirstKeyOfMigrate(arguments), .end = count};
  }
  if (command.handler == MSetEx && count > 2) {
    const int64_t pairs = std::clamp<int64_t>(resp::ParseInteger(arguments[1]).value_or(0), 0,
                                              static_cast<int64_t>(count - 2) / 2);
    return {.first = 2, .end = 2 + 2 * static_cast<size_t>(pairs), .step = 2};
  }
  if (command.first_key == 0) return {};
  const auto last = command.last_key >= 0 ? static_cast<int64_t>(command.last_key)
                                          : static_cast<int64_t>(count) + command.last_key;
  return {.first = static_cast<size_t>(command.first_key),
          .end = std::min(static_cast<size_t>(last + 1), count),
          .step = static_cast<size_t>(command.key_step)};
}

bool CheckKeyFits(Call& call, std::string_view key) {
  if (backend::KeyFits(key)) return true;
  call.reply.Error(
      fmt::format("ERR NoKV: a key of {} bytes is too long; use at most 32000 bytes", key.size()));
  return false;
}

bool CheckKeysFit(Call& call, const Command& command) {
  if ((command.flags & kDenyOom) == 0) return true;
  const KeyPlaces places = PlacesOfKeys(command, call.arguments);
  for (size_t i = places.first; i < places.end; i += places.step) {
    if (CheckKeyFits(call, call.arguments[i])) continue;
    FiguresOf(call, command).rejected.Add();
    return false;
  }
  return true;
}

absl::Status Dispatch(Call& call) {
  const Command* const command = Resolve(call);
  if (command == nullptr || !CheckKeysFit(call, *command) || Redirect(call, *command) ||
      !CheckHasRoom(call, *command)) {
    if (call.session.block != nullptr) call.session.block->is_refused = true;
    return absl::OkStatus();
  }
  call.session.last_command = command;
  if (call.is_in_block && (command->flags & kRunsInBlock) == 0) {
    if ((command->flags & kNoAuth) != 0) PrepareQueuedAuth(call, *command);
    if (!call.wait) Enqueue(call, *command);
    return absl::OkStatus();
  }
  if (!AdmitWrites(call, *command)) return absl::OkStatus();
  call.command = command;
  return RunHandler(call);
}

absl::Status RunHandler(Call& call) {
  if (!call.is_repeated) {
    call.host.statistics.commands.Add();
    FiguresOf(call, *call.command).calls.Add();
    if (call.host.key_traffic != nullptr) call.host.key_traffic->Note(call);
  }
  // An earlier run of a script or a block may have stopped before this call.
  if (!call.is_repeated || call.is_executed) {
    const bool may_be_audited = (call.command->flags & (kAdmin | kDangerous)) != 0 ||
                                call.command->group == Group::kScripting;
    if (may_be_audited && (call.command->flags & kCountsKeys) == 0) AuditCommand(call);
  }
  RETURN_IF_ERROR(call.trace != nullptr ? RunTraced(call) : RunCommand(call));
  return call.host.tracks_usage() ? TouchKeys(call) : absl::OkStatus();
}

}  // namespace nokv::command
