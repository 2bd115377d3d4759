#include "gateway/command/admin/save_commands.h"

#include "gateway/command/access/checks.h"
#include "gateway/command/arguments.h"
#include "gateway/command/host.h"
#include "gateway/command/host/saves.h"

#include <optional>
#include <string>

namespace nokv::command {
namespace {

constexpr std::string_view kNoReplicas =
    "ERR NoKV: this server can't have replicas; copy its data with redis-cli --rdb FILE";

// Replies with an error and returns false if no server does the work.
bool CheckHasSaves(Call& call) {
  if (call.host.saves == nullptr) call.reply.Error("ERR NoKV: this program writes no RDB files");
  return call.host.saves != nullptr;
}

// Replies to a client that has waited. Returns false if it has waited only for another save.
bool EndSaveWait(Call& call, std::string_view success) {
  const std::optional<absl::Status> outcome = call.host.saves->EndWait(call.session.id);
  if (outcome && outcome->ok()) {
    call.reply.Simple(success);
  } else if (outcome) {
    call.reply.Error(
        fmt::format("ERR NoKV: the RDB file was not saved: {}", StdView(outcome->message())));
  } else if (call.host.clients.waiters.EndOf(call.session.id) != WaitEnd::kNone) {
    call.reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  } else {
    return false;
  }
  return true;
}

absl::Status RunSave(Call& call, SaveKind kind, std::string_view success) {
  if (!CheckHasSaves(call)) return absl::OkStatus();
  if (call.has_waited && EndSaveWait(call, success)) return absl::OkStatus();
  if (!call.host.saves->Request(call.session.id, kind)) {
    call.reply.Error("ERR Background save already in progress");
  } else if (kind == SaveKind::kScheduled) {
    call.reply.Simple(success);
  } else {
    call.wait.emplace();
  }
  return absl::OkStatus();
}

// Replies with an error and returns false if the filter has an unknown word.
bool ReadRdbFilter(Call& call, std::string_view filter, SyncRequest* request) {
  bool wants_functions = false;
  for (const std::string_view word : SplitWords(filter)) {
    wants_functions = IsWord(word, "functions");
    if (wants_functions) continue;
    call.reply.Error(fmt::format("ERR Unsupported rdb-filter-only option: {}", word));
    return false;
  }
  request->wants_keys = false;
  request->wants_functions = wants_functions;
  return true;
}

// Returns false if it has replied with an error.
bool ReadSyncOption(Call& call, std::string_view name, std::string_view value) {
  SyncRequest& request = call.host.saves->SyncOf(call.session.id);
  if (IsWord(name, "rdb-filter-only")) return ReadRdbFilter(call, value, &request);
  if (IsWord(name, "capa")) {
    request.accepts_end_mark |= IsWord(value, "eof");
    return true;
  }
  if (IsWord(name, "rdb-only")) {
    const std::optional<int64_t> is_on = ReadInteger(call, value);
    if (!is_on) return false;
    if (*is_on == 0 || *is_on == 1) {
      request.is_rdb_only = *is_on == 1;
      return true;
    }
    call.reply.Error("ERR value is out of range, value must between 0 and 1");
    return false;
  }
  // A replica sends these. It shows the refusal of its SYNC more clearly than one of an option.
  if (IsWord(name, "listening-port")) return ReadInteger(call, value).has_value();
  if (IsWord(name, "ip-address")) return true;
  call.reply.Error(fmt::format("ERR Unrecognized REPLCONF option: {}", name));
  return false;
}

}  // namespace

uint64_t LastSaveSeconds(Host& host) {
  return host.saves == nullptr ? host.clock.WallMillis() / 1000 : host.saves->ShowLastSaveSeconds();
}

absl::Status Save(Call& call) { return RunSave(call, SaveKind::kForeground, "OK"); }

// SCHEDULE makes a difference in Redis only while it rewrites its append-only file.
absl::Status BgSave(Call& call) {
  const auto options = call.arguments.subspan(1);
  if (options.size() > 1 || (options.size() == 1 && !IsWord(options[0], "schedule"))) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (call.is_executed) return RunSave(call, SaveKind::kScheduled, "Background saving scheduled");
  return RunSave(call, SaveKind::kBackground, "Background saving started");
}

absl::Status ReplConf(Call& call) {
  if (!CheckHasSaves(call)) return absl::OkStatus();
  if (call.arguments.size() % 2 == 0) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  for (size_t i = 1; i < call.arguments.size(); i += 2) {
    if (!ReadSyncOption(call, call.arguments[i], call.arguments[i + 1])) return absl::OkStatus();
  }
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status PSync(Call& call) {
  call.reply.Error(kNoReplicas);
  return absl::OkStatus();
}

absl::Status Sync(Call& call) {
  if (!CheckHasSaves(call)) return absl::OkStatus();
  SyncRequest& request = call.host.saves->SyncOf(call.session.id);
  // `redis-cli --cluster backup` sends CLUSTER NODES, and then SYNC without options. The files must
  // fit those replies, even if a gateway has joined or left since.
  if (call.session.shown_slots && !request.is_rdb_only && !request.accepts_end_mark) {
    request = {.accepts_end_mark = true, .is_rdb_only = true, .slots = call.session.shown_slots};
  }
  if (!MayReadAllKeys(call)) {
    call.reply.Error("NOPERM NoKV: SYNC sends all data, but this user may not read all keys");
  } else if (!request.is_rdb_only) {
    call.reply.Error(kNoReplicas);
  } else if (!request.accepts_end_mark) {
    call.reply.Error("ERR NoKV: the size of the file is not known yet; send REPLCONF capa eof");
  } else if (!call.host.saves->HasRoomForSync()) {
    call.reply.Error(fmt::format(
        "ERR NoKV: {} other clients are reading RDB files; try again later", Saves::kSyncsMax));
  } else {
    request.is_due = true;
    call.wait.emplace();  // The server takes the connection over, so this wait never ends.
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
