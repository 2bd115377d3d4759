#include "gateway/command/access/checks.h"

#include "gateway/acl/permissions.h"
#include "gateway/command/access/command_catalog.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/text/words.h"
#include "lib/auth/users/audit_log.h"
#include "lib/net/socket/address.h"

#include <algorithm>
#include <array>

namespace nokv::command {
namespace {

// ACL SETUSER and ACL DELUSER log their own outcomes.
constexpr std::string_view kAuditedCommands =
    "bgsave client|kill client|pause client|unblock client|unpause config|resetstat config|set "
    "flushall flushdb function|delete function|flush function|load function|restore latency|reset "
    "migrate monitor save script|flush slowlog|reset swapdb sync";

constexpr uint64_t kRepeatedActionMs = 60'000;
constexpr size_t kLoggedActionsMax = 1024;

// The index of these texts is an acl::Reason.
constexpr std::array<std::string_view, 4> kDeniedObjects = {"command", "database", "key",
                                                            "channel"};
constexpr std::array<std::string_view, 4> kDenialsInScripts = {
    "run this command or subcommand", "access the database",
    "access at least one of the keys mentioned in the command arguments",
    "publish to the channel mentioned in the command"};
constexpr std::array<std::string_view, 4> kDenialsInBlocks = {
    "execute the command or subcommand", "access the database", "touch the specified keys",
    "access one of the channels used as arguments"};

// A script has a session of its own, with the ID of its client.
const Session& ClientOf(const Call& call) {
  const auto found = call.host.clients.sessions.find(call.session.id);
  return found == call.host.clients.sessions.end() ? call.session : *found->second;
}

std::string CallerOf(const Session& session) {
  return fmt::format("user {}", users::Quoted(session.user));
}

void AddToDenialLog(Call& call, acl::Reason reason, std::string_view object,
                    std::string_view user) {
  constexpr size_t kBytesMax = acl::DenialLog::kTextBytesMax;
  const bool is_in_block = call.is_in_block || call.is_executed;
  call.host.access.denials.Add(
      {.reason = reason,
       .context = call.is_scripted ? "lua" : (is_in_block ? "multi" : "toplevel"),
       .object = std::string(object.substr(0, kBytesMax)),
       .user = std::string(user.substr(0, kBytesMax)),
       .client = DescribeClient(call.host, ClientOf(call), 0).substr(0, kBytesMax),
       .time_ms = call.host.now_ms()});
}

// An earlier run of a script or a block may have stopped before this call.
bool MayBeFirstRun(const Call& call) {
  return !call.is_repeated || call.has_waited || (call.is_executed && !call.keyspace.is_dry_run());
}

void NoteDenial(Call& call, const Command& command, const acl::Denial& denial) {
  if (!call.is_scripted) call.session.last_command = &command;
  const bool is_command = denial.word == 0;
  const std::string_view object = is_command ? command.name : call.arguments[denial.word];
  const Session& client = ClientOf(call);
  AddToDenialLog(call, denial.reason, object, client.user);
  if (call.host.access.audit == nullptr) return;
  call.host.access.audit->Refused(
      CallerOf(client), client.peer_address,
      fmt::format("no permission for the {} {}", kDeniedObjects[static_cast<size_t>(denial.reason)],
                  users::Quoted(object)));
}

// As after other failures, the commands that the client has already sent must fail too.
void FailPipeline(Call& call) {
  if (call.session.follows_failure) return;
  call.session.undone_nanos = call.host.clock.MonotonicNanos();
  call.session.follows_failure = true;
}

std::string ActionOf(const Call& call) {
  std::string action = Uppered(call.command->name);
  std::replace(action.begin(), action.end(), '|', ' ');
  if (call.command->handler == FlushDb) action += fmt::format(" {}", call.database);
  if (call.command->handler != ConfigSet) return action;
  // A value may be a password, and so may any word that is no setting.
  for (const auto& [name, value] : call.host.config.settings) {
    const std::string_view setting = name;
    if (std::any_of(call.arguments.begin() + 2, call.arguments.end(),
                    [&](std::string_view word) { return IsWord(word, setting); })) {
      acl::AppendWord(setting, action);
    }
  }
  return action;
}

}  // namespace

std::optional<acl::Denial> FindDenial(Host& host, const acl::Permissions& permissions,
                                      const Command& command,
                                      std::span<const std::string_view> words, int database) {
  constexpr size_t kKeysKept = 4096;
  std::vector<acl::KeyUse>& keys = host.access.keys;
  const std::optional<acl::Denial> denial =
      permissions.Check(RequestOf(command, words, database, keys));
  if (keys.capacity() > kKeysKept) keys = std::vector<acl::KeyUse>();
  return denial;
}

std::string WhyDenied(Call& call, const Command& command) {
  const Block* const block = call.is_in_block ? call.session.block.get() : nullptr;
  const int database = block == nullptr ? call.database : block->database.value_or(call.database);
  const std::optional<acl::Denial> denial =
      FindDenial(call.host, *call.permissions, command, call.arguments, database);
  if (!denial) return {};
  if (!call.host.access.knows_users()) {
    FailPipeline(call);
    return std::string(kUsersUnknown);
  }
  if (MayBeFirstRun(call)) NoteDenial(call, command, *denial);
  const auto reason = static_cast<size_t>(denial->reason);
  if (call.is_scripted) {
    return fmt::format("ERR The user executing the script can't {}", kDenialsInScripts[reason]);
  }
  if (call.is_executed) {
    return fmt::format(
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
        "call. This command is no longer allowed for the following reason: no permission to {}",
        kDenialsInBlocks[reason]);
  }
  if (denial->reason == acl::Reason::kDatabase) return "NOPERM No permissions to access database";
  if (denial->reason == acl::Reason::kCommand) {
    return fmt::format("NOPERM this user has no permissions to run the '{}' command", command.name);
  }
  return fmt::format(
      "NOPERM this user has no permissions to access one of the {}s used as arguments",
      kDeniedObjects[reason]);
}

bool MayReadAllKeys(Call& call) {
  return call.permissions == nullptr ||
         call.permissions->MayReadAllKeys(
             RequestOf(*call.command, call.arguments, call.database, call.host.access.keys));
}

bool MaySeeOtherUsers(Call& call) {
  if (call.permissions == nullptr) return true;
  return call.permissions->AllowsWithoutGrants({.command = PlaceOf(*call.command)});
}

void NoteFailedAuth(Call& call, std::string_view user) {
  if (!MayBeFirstRun(call)) return;
  AddToDenialLog(call, acl::Reason::kPassword, call.arguments[0], user);
  if (call.host.access.audit == nullptr) return;
  call.host.access.audit->AuthFailed(user, call.session.peer_address,
                                     "wrong password, or no such enabled user");
}

void AuditCommand(Call& call) {
  static const acl::CommandSet audited = [] {
    acl::CommandSet commands;
    for (const Command* const command : AllCommands()) {
      commands[PlaceOf(*command)] = HasWord(kAuditedCommands, command->name);
    }
    return commands;
  }();
  Access& access = call.host.access;
  if (access.audit == nullptr || !audited[PlaceOf(*call.command)]) return;
  const Session& client = ClientOf(call);
  std::string action = ActionOf(call);
  const std::string_view address = client.peer_address;
  if (access.logged_actions.size() >= kLoggedActionsMax) access.logged_actions.clear();
  const auto [found, is_new] = access.logged_actions.try_emplace(
      fmt::format("{} {} {}", client.user, net::SplitAddress(address).host, action));
  Access::LoggedAction& logged = found->second;
  const uint64_t now_ms = call.host.now_ms();
  if (!is_new && now_ms < logged.time_ms + kRepeatedActionMs) {
    ++logged.repetitions;
    return;
  }
  if (logged.repetitions > 0) {
    action += fmt::format(" ({} repetitions were not logged)", logged.repetitions);
  }
  logged = {.time_ms = now_ms};
  AuditAction(call, action);
}

void AuditAction(Call& call, std::string_view action) {
  if (call.host.access.audit == nullptr) return;
  const Session& client = ClientOf(call);
  call.host.access.audit->Action(CallerOf(client), client.peer_address, action);
}

}  // namespace nokv::command
