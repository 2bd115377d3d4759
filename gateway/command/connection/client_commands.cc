// CLIENT ID, INFO, LIST, GETNAME, SETNAME, SETINFO, NO-EVICT, NO-TOUCH, REPLY and UNBLOCK.
#include "gateway/command/access/checks.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace nokv::command {
namespace {

bool IsPrintableWord(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

// Returns the size that the running command has as an array of the Redis protocol.
size_t RunningBytes(const Call& call) {
  std::string bytes;
  resp::Writer stream(&bytes, resp::Protocol::kResp2);
  stream.Array(call.arguments.size());
  for (const std::string_view word : call.arguments) stream.Bulk(word);
  return bytes.size();
}

absl::Status SetSwitch(Call& call, bool* is_on) {
  const std::string_view word = call.arguments[2];
  if (!IsWord(word, "on") && !IsWord(word, "off")) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  *is_on = IsWord(word, "on");
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace

std::string DescribeClient(const Host& host, const Session& session, size_t running_bytes) {
  const ClientRegistry& clients = host.clients;
  const Subscriptions& subscriptions =
      session.is_at_sentinel() ? host.messages.sentinel_subscriptions : host.messages.subscriptions;
  std::string flags = clients.monitors.contains(session.id) ? "O" : "";
  if (session.is_subscriber) flags += 'P';
  if (session.block != nullptr) flags += 'x';
  if (clients.waiters.Has(session.id) || clients.pause.Holds(session.id)) flags += 'b';
  const Tracking::Client* const tracked = host.messages.tracking.Find(session.id);
  if (tracked != nullptr) {
    flags += 't';
    if (tracked->has_broken_redirect) flags += 'R';
    if (tracked->options.is_broadcast) flags += 'B';
  }
  if (session.is_protected) flags += 'e';
  if (session.leaves_access_times) flags += 'T';
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} qbuf={} qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem={} "
      "tot-mem={} events=r cmd={} user={} redir={} resp={} lib-name={} lib-ver={}",
      session.id, session.peer_address, session.local_address, session.file_descriptor,
      session.name, (host.now_ms() - session.connected_ms) / 1000,
      (host.now_ms() - session.active_ms) / 1000, flags.empty() ? "N" : flags, session.database,
      subscriptions.CountOf(session.id, Topic::kChannel),
      subscriptions.CountOf(session.id, Topic::kPattern),
      subscriptions.CountOf(session.id, Topic::kShardChannel),
      session.block == nullptr ? -1 : static_cast<int64_t>(session.block->commands.size()),
      running_bytes, session.output.size(), sizeof(session) + session.output.capacity(),
      session.last_command == nullptr ? "NULL" : session.last_command->name, session.user,
      tracked == nullptr ? -1 : static_cast<int64_t>(tracked->options.redirect),
      static_cast<int>(session.protocol), session.library_name, session.library_version);
}

bool CheckClientName(Call& call, std::string_view name) {
  if (IsPrintableWord(name)) return true;
  call.reply.Error("ERR Client names cannot contain spaces, newlines or special characters.");
  return false;
}

absl::Status ClientId(Call& call) {
  call.reply.Integer(static_cast<int64_t>(call.session.id));
  return absl::OkStatus();
}

absl::Status ClientNoEvict(Call& call) { return SetSwitch(call, &call.session.is_protected); }

absl::Status ClientNoTouch(Call& call) {
  return SetSwitch(call, &call.session.leaves_access_times);
}

absl::Status ClientGetName(Call& call) {
  if (call.session.name.empty()) {
    call.reply.Null();
  } else {
    call.reply.Bulk(call.session.name);
  }
  return absl::OkStatus();
}

absl::Status ClientSetName(Call& call) {
  if (!CheckClientName(call, call.arguments[2])) return absl::OkStatus();
  call.session.name = call.arguments[2];
  call.reply.Ok();
  return absl::OkStatus();
}

// Only sets flags of the session. server::ClientBatch drops the replies.
absl::Status ClientReply(Call& call) {
  Session& session = call.session;
  const std::string_view word = call.arguments[2];
  if (IsWord(word, "on")) {
    session.wants_replies = true;
    session.skipped_replies = 0;
    call.reply.Ok();
  } else if (IsWord(word, "off")) {
    session.wants_replies = false;
  } else if (IsWord(word, "skip")) {
    session.skipped_replies = 2;
  } else {
    call.reply.Error(kSyntaxError);
  }
  return absl::OkStatus();
}

absl::Status ClientSetInfo(Call& call) {
  const std::string_view name = call.arguments[2];
  const std::string_view value = call.arguments[3];
  std::string* const target = IsWord(name, "lib-name")  ? &call.session.library_name
                              : IsWord(name, "lib-ver") ? &call.session.library_version
                                                        : nullptr;
  if (target == nullptr) {
    call.reply.Error(fmt::format("ERR Unrecognized option '{}'", name));
  } else if (!IsPrintableWord(value)) {
    call.reply.Error(fmt::format("ERR {} cannot contain spaces, newlines or special characters.",
                                 Lowered(name)));
  } else {
    *target = value;
    call.reply.Ok();
  }
  return absl::OkStatus();
}

absl::Status ClientUnblock(Call& call) {
  const auto& arguments = call.arguments;
  if (arguments.size() > 4) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  const bool ends_with_error = arguments.size() == 4 && IsWord(arguments[3], "error");
  if (arguments.size() == 4 && !ends_with_error && !IsWord(arguments[3], "timeout")) {
    call.reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    return absl::OkStatus();
  }
  const std::optional<int64_t> id = ReadInteger(call, arguments[2]);
  if (!id) return absl::OkStatus();
  call.reply.Integer(
      call.host.clients.waiters.Interrupt(static_cast<uint64_t>(*id),
                                          ends_with_error ? WaitEnd::kError : WaitEnd::kTimeout)
          ? 1
          : 0);
  return absl::OkStatus();
}

absl::Status ClientInfo(Call& call) {
  call.reply.Verbatim(DescribeClient(call.host, call.session, RunningBytes(call)) + "\n");
  return absl::OkStatus();
}

absl::Status ClientList(Call& call) {
  const auto& arguments = call.arguments;
  const auto& sessions = call.host.clients.sessions;
  std::string lines;
  const bool shows_all = MaySeeOtherUsers(call) && !call.session.is_at_sentinel();
  const auto add = [&](const Session& session) {
    if (!shows_all && session.user != call.session.user) return;
    if (call.session.is_at_sentinel() && !session.is_at_sentinel()) return;
    lines += DescribeClient(call.host, session, &session == &call.session ? RunningBytes(call) : 0);
    lines += '\n';
  };
  if (arguments.size() == 2) {
    for (const auto& [id, session] : sessions) add(*session);
  } else if (IsWord(arguments[2], "type") && arguments.size() == 4) {
    const std::optional<ClientType> type = ReadClientType(call, arguments[3]);
    if (!type) return absl::OkStatus();
    for (const auto& [id, session] : sessions) {
      if (TypeOf(*session) == *type) add(*session);
    }
  } else if (IsWord(arguments[2], "id") && arguments.size() > 3) {
    for (const std::string_view text : arguments.subspan(3)) {
      const std::optional<int64_t> id = ReadInteger(call, text, "ERR Invalid client ID");
      if (!id) return absl::OkStatus();
      const auto found = sessions.find(static_cast<uint64_t>(*id));
      if (found != sessions.end()) add(*found->second);
    }
  } else {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  call.reply.Verbatim(lines);
  return absl::OkStatus();
}

}  // namespace nokv::command
