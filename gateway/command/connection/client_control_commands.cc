// CLIENT KILL, CLIENT PAUSE, CLIENT UNPAUSE and MONITOR.
#include "gateway/command/access/sessions.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <limits>
#include <optional>

namespace nokv::command {
namespace {

struct KillFilter {
  std::optional<std::string_view> peer_address = {};
  std::optional<std::string_view> local_address = {};
  std::optional<std::string_view> user = {};
  std::optional<uint64_t> id = {};
  std::optional<ClientType> type = {};
  uint64_t age_seconds_min = 0;
  bool skips_caller = true;

  bool Matches(const Session& session, uint64_t now_ms) const {
    return (!type || TypeOf(session) == *type) &&
           (!peer_address || session.peer_address == *peer_address) &&
           (!local_address || session.local_address == *local_address) &&
           (!user || session.user == *user) && (!id || session.id == *id) &&
           (now_ms - session.connected_ms) / 1000 >= age_seconds_min;
  }
};

// Reads one option. Returns false if it has replied with an error.
bool ReadKillOption(Call& call, std::string_view name, std::string_view value, KillFilter* filter) {
  if (IsWord(name, "id")) {
    const std::optional<int64_t> id =
        ReadCount(call, value, {.least = 1, .error = "ERR client-id should be greater than 0"});
    if (id) filter->id = static_cast<uint64_t>(*id);
    return id.has_value();
  }
  if (IsWord(name, "type")) {
    filter->type = ReadClientType(call, value);
    return filter->type.has_value();
  }
  if (IsWord(name, "maxage")) {
    if (!ReadInteger(call, value, "ERR maxage is not an integer or out of range")) return false;
    const std::optional<int64_t> seconds =
        ReadCount(call, value, {.least = 1, .error = "ERR maxage should be greater than 0"});
    if (seconds) filter->age_seconds_min = static_cast<uint64_t>(*seconds);
    return seconds.has_value();
  }
  if (IsWord(name, "addr")) {
    filter->peer_address = value;
  } else if (IsWord(name, "laddr")) {
    filter->local_address = value;
  } else if (IsWord(name, "user")) {
    filter->user = value;
    if (FindAccount(call.host, value) != nullptr) return true;
    call.reply.Error(fmt::format("ERR No such user '{}'", value));
    return false;
  } else if (IsWord(name, "skipme") && (IsWord(value, "yes") || IsWord(value, "no"))) {
    filter->skips_caller = IsWord(value, "yes");
  } else {
    call.reply.Error(kSyntaxError);
    return false;
  }
  return true;
}

// Prevents later commands of the clients that match the filter. The server disconnects them after
// the batch. If the caller is among them, it still gets its reply.
int64_t Kill(Call& call, const KillFilter& filter) {
  const uint64_t now_ms = call.host.now_ms();
  int64_t killed = 0;
  for (const auto& [id, session] : call.host.clients.sessions) {
    const bool is_caller = id == call.session.id;
    if (!filter.Matches(*session, now_ms) || (is_caller && filter.skips_caller)) continue;
    session->closes_after_reply = true;
    if (!is_caller) call.host.clients.killed.push_back(id);
    ++killed;
  }
  return killed;
}

}  // namespace

ClientType TypeOf(const Session& session) {
  if (session.is_follower) return ClientType::kReplication;
  return session.is_subscriber ? ClientType::kSubscriber : ClientType::kNormal;
}

std::optional<ClientType> ReadClientType(Call& call, std::string_view type) {
  if (IsWord(type, "normal")) return ClientType::kNormal;
  if (IsWord(type, "pubsub")) return ClientType::kSubscriber;
  if (IsWord(type, "master") || IsWord(type, "replica") || IsWord(type, "slave")) {
    return ClientType::kReplication;
  }
  call.reply.Error(fmt::format("ERR Unknown client type '{}'", type));
  return std::nullopt;
}

absl::Status ClientKill(Call& call) {
  const auto options = call.arguments.subspan(2);
  if (options.size() == 1) {
    if (Kill(call, {.peer_address = options[0], .skips_caller = false}) > 0) {
      call.reply.Ok();
    } else {
      call.reply.Error("ERR No such client");
    }
    return absl::OkStatus();
  }
  KillFilter filter;
  for (size_t i = 0; i < options.size(); i += 2) {
    if (i + 1 == options.size()) {
      call.reply.Error(kSyntaxError);
      return absl::OkStatus();
    }
    if (!ReadKillOption(call, options[i], options[i + 1], &filter)) return absl::OkStatus();
  }
  call.reply.Integer(Kill(call, filter));
  return absl::OkStatus();
}

absl::Status ClientPause(Call& call) {
  const auto& arguments = call.arguments;
  if (arguments.size() > 4) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  const bool holds_reads = arguments.size() == 3 || IsWord(arguments[3], "all");
  if (!holds_reads && !IsWord(arguments[3], "write")) {
    call.reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    return absl::OkStatus();
  }
  const std::optional<int64_t> millis =
      ReadInteger(call, arguments[2], "ERR timeout is not an integer or out of range");
  if (!millis) return absl::OkStatus();
  const uint64_t now_ms = call.host.now_ms();
  if (*millis < 0) {
    call.reply.Error("ERR timeout is negative");
  } else if (static_cast<uint64_t>(*millis) > std::numeric_limits<int64_t>::max() - now_ms) {
    call.reply.Error("ERR timeout is out of range");
  } else {
    call.host.clients.pause.Begin(now_ms + static_cast<uint64_t>(*millis), holds_reads);
    call.reply.Ok();
  }
  return absl::OkStatus();
}

absl::Status ClientUnpause(Call& call) {
  call.host.clients.pause.End();
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status Monitor(Call& call) {
  if (call.is_executed) {
    call.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
    return absl::OkStatus();
  }
  call.host.clients.monitors.insert(call.session.id);
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
