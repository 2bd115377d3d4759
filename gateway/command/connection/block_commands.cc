// MULTI, EXEC, DISCARD, WATCH, UNWATCH.
//
// Dispatch() queues the commands after MULTI. EXEC then runs them as parts of itself. So their
// changes are written together or not at all.
#include "gateway/command/access/checks.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/memory_budget.h"

#include <memory>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

constexpr size_t kWatchBytes = 192;  // The memory for a watched key, without its name.

absl::StatusOr<bool> HasWatchedKeyChanged(Call& call) {
  std::vector<backend::AbsentKey> absent;
  for (const auto& [place, stamp] : call.executed->watched) {
    ASSIGN_OR_RETURN(const backend::KeyStamp now, call.keyspace.Stamp(place.first, place.second));
    if (now != *stamp) return true;
    if (stamp->absent_at != 0) absent.push_back({place.first, place.second, stamp->absent_at});
  }
  return call.keyspace.WasAnySet(absent);
}

absl::Status RunQueued(Call& call) {
  const std::deque<QueuedCommand>& commands = call.executed->commands;
  const size_t output_bytes_before = call.reply.output_bytes();
  const MemoryBudget budget(call, "the values and replies of a MULTI block");
  call.reply.Array(commands.size());
  int database = call.database;
  uint64_t random = call.random;
  bool is_tracked = call.is_tracked;
  const acl::Permissions* permissions = call.permissions;
  std::shared_ptr<const acl::Permissions> after_auth;
  for (const QueuedCommand& queued : commands) {
    Call inner{.arguments = queued.words,
               .named = queued.named,
               .command = queued.command,
               .database = database,
               .is_authenticated = true,
               .is_executed = true,
               .is_repeated = call.is_repeated,
               .random = random++,
               .executed = call.executed,
               .is_tracked = is_tracked,
               .trace = call.trace,
               .permissions = permissions,
               .session = call.session,
               .host = call.host,
               .keyspace = call.keyspace,
               .reply = call.reply};
    if (permissions != nullptr) {
      if (const std::string error = WhyDenied(inner, *queued.command); !error.empty()) {
        call.reply.Error(error);
        continue;
      }
    }
    RETURN_IF_ERROR(RunHandler(inner));
    if (queued.command->handler == Auth || queued.command->handler == Hello) {
      after_auth = call.session.permissions;
      permissions = after_auth.get();
    }
    database = inner.database;
    const bool is_client = queued.named != nullptr && queued.named->name == "client";
    if (is_client) is_tracked = call.host.messages.tracking.RemembersReadsOf(call.session.id);
    RETURN_IF_ERROR(budget.Check(call.reply.output_bytes() - output_bytes_before));
  }
  return absl::OkStatus();
}

// Adds the keys of a WATCH to the session. A key that is already watched keeps its older stamp.
void AddWatchedKeys(Call& call) {
  Session& session = call.session;
  for (const std::string_view key : call.arguments.subspan(1)) {
    auto stamp = std::make_shared<backend::KeyStamp>();
    const bool is_new =
        session.watched.try_emplace({call.database, std::string(key)}, stamp).second;
    if (is_new) session.watched_bytes += key.size() + kWatchBytes;
    call.stamps.push_back(std::move(stamp));
  }
}

}  // namespace

void EndBlock(Session& session) {
  session.block.reset();
  session.watched.clear();
  session.watched_bytes = 0;
}

absl::Status Multi(Call& call) {
  if (call.is_in_block) {
    call.reply.Error("ERR MULTI calls can not be nested");
    return absl::OkStatus();
  }
  call.session.block = std::make_shared<Block>();
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status Exec(Call& call) {
  if (!call.is_in_block) {
    call.reply.Error("ERR EXEC without MULTI");
    return absl::OkStatus();
  }
  if (call.executed == nullptr) {
    // In its first run, EXEC takes the block from the session, because it may run again.
    call.executed = std::move(call.session.block);
    call.executed->watched = std::move(call.session.watched);
    EndBlock(call.session);
  }
  UndoSubscriptions(call.host, call.session, *call.executed);
  if (call.executed->is_refused) {
    call.reply.Error("EXECABORT Transaction discarded because of previous errors.");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const bool has_changed, HasWatchedKeyChanged(call));
  if (!has_changed) return RunQueued(call);
  call.reply.NullArray();
  return absl::OkStatus();
}

absl::Status Discard(Call& call) {
  if (call.is_in_block) {
    EndBlock(call.session);
    call.reply.Ok();
  } else {
    call.reply.Error("ERR DISCARD without MULTI");
  }
  return absl::OkStatus();
}

absl::Status Watch(Call& call) {
  if (call.is_in_block) {
    call.reply.Error("ERR WATCH inside MULTI is not allowed");
    return absl::OkStatus();
  }
  std::vector<backend::KeyStamp> stamps;
  for (const std::string_view key : call.arguments.subspan(1)) {
    ASSIGN_OR_RETURN(backend::KeyStamp stamp, call.keyspace.Stamp(call.database, key));
    stamps.push_back(std::move(stamp));
  }
  // If this is a later run, don't add the keys again: UNWATCH or EXEC may have removed them since.
  if (call.stamps.empty()) AddWatchedKeys(call);
  for (size_t i = 0; i < stamps.size(); ++i) *call.stamps[i] = std::move(stamps[i]);
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status Unwatch(Call& call) {
  // In a block, EXEC has already taken the watched keys. If it runs again, the session may have new
  // ones from later commands.
  if (!call.is_executed) {
    call.session.watched.clear();
    call.session.watched_bytes = 0;
  }
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
