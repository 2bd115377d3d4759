// PING, ECHO, QUIT, RESET, HELLO, AUTH, SELECT, WAIT, WAITAOF, NOKV.FOLLOW.
#include "gateway/acl/user_edit.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/arguments.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/resp/integer.h"

#include <optional>

namespace nokv::command {
namespace {

constexpr std::string_view kNeedlessPassword =
    "ERR AUTH <password> called without any password configured for the default user. Are you sure "
    "your configuration is correct?";

struct HelloOptions {
  std::optional<resp::Protocol> protocol;
  std::optional<std::string_view> user;
  std::string_view password;
  std::optional<std::string_view> name;
};

// Returns nullopt if it has replied with an error.
std::optional<HelloOptions> ReadHelloOptions(Call& call) {
  HelloOptions options;
  const auto& arguments = call.arguments;
  if (arguments.size() >= 2) {
    const std::optional<int64_t> version =
        ReadInteger(call, arguments[1], "ERR Protocol version is not an integer or out of range");
    if (!version) return std::nullopt;
    if (*version != 2 && *version != 3) {
      call.reply.Error("NOPROTO unsupported protocol version");
      return std::nullopt;
    }
    options.protocol = static_cast<resp::Protocol>(*version);
  }
  for (size_t i = 2; i < arguments.size(); ++i) {
    const size_t more = arguments.size() - 1 - i;
    if (IsWord(arguments[i], "auth") && more >= 2) {
      options.user = arguments[i + 1];
      options.password = arguments[i + 2];
      i += 2;
    } else if (IsWord(arguments[i], "setname") && more >= 1) {
      options.name = arguments[++i];
      if (!CheckClientName(call, *options.name)) return std::nullopt;
    } else {
      // A word after a password may be a part of it.
      call.reply.Error(fmt::format("ERR Syntax error in HELLO option '{}'",
                                   options.user ? "(redacted)" : arguments[i]));
      return std::nullopt;
    }
  }
  return options;
}

// Checks the last argument of WAIT or WAITAOF. Returns false if it has replied with an error.
bool CheckWaitTimeout(Call& call) {
  const std::string_view text = call.arguments.back();
  return ReadInteger(call, text, "ERR timeout is not an integer or out of range") &&
         ReadCount(call, text, {.error = "ERR timeout is negative"});
}

}  // namespace

bool IsSameSecret(std::string_view a, std::string_view b) {
  unsigned difference = a.size() == b.size() ? 0 : 1;
  for (size_t i = 0; i < a.size(); ++i) {
    difference |= static_cast<unsigned char>(a[i]) ^
                  static_cast<unsigned char>(b.empty() ? '\0' : b[i % b.size()]);
  }
  return difference == 0;
}

absl::Status Ping(Call& call) {
  if (call.arguments.size() > 2) {
    call.reply.Error("ERR wrong number of arguments for 'ping' command");
  } else if (call.session.is_subscriber && call.reply.protocol() == resp::Protocol::kResp2) {
    call.reply.Array(2);
    call.reply.Bulk("pong");
    call.reply.Bulk(call.arguments.size() == 2 ? call.arguments[1] : "");
  } else if (call.arguments.size() == 2) {
    call.reply.Bulk(call.arguments[1]);
  } else {
    call.reply.Simple("PONG");
  }
  return absl::OkStatus();
}

absl::Status Echo(Call& call) {
  call.reply.Bulk(call.arguments[1]);
  return absl::OkStatus();
}

absl::Status Follow(Call& call) {
  const std::string& token = call.host.peers.token;
  const std::optional<int64_t> id = resp::ParseInteger(call.arguments[2]);
  if (token.empty() || !IsSameSecret(call.arguments[1], token) || !id || !call.session.may_follow) {
    call.reply.Error("ERR NoKV: this is not a gateway of your cluster");
  } else {
    call.session.is_follower = true;  // There is no reply: the messages follow.
    call.session.gateway_id = static_cast<uint64_t>(*id);
  }
  return absl::OkStatus();
}

absl::Status Quit(Call& call) {
  call.session.closes_after_reply = true;
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status Reset(Call& call) {
  call.session.database = 0;
  call.session.protocol = resp::Protocol::kResp2;
  call.session.name.clear();
  EndBlock(call.session);
  Unsubscribe(call.host, call.session);
  call.host.clients.monitors.erase(call.session.id);
  call.host.messages.tracking.Stop(call.session.id);
  call.session.prefix_bytes = 0;
  call.session.wants_replies = true;
  call.session.leaves_access_times = false;
  AuthAtConnect(call.host, call.session);
  call.reply.Simple("RESET");
  return absl::OkStatus();
}

absl::Status Auth(Call& call) {
  const auto& arguments = call.arguments;
  if (arguments.size() > 3) {
    call.reply.Error(kSyntaxError);
  } else if (arguments.size() == 2 &&
             NeedsNoPassword(call.host, call.session,
                             FindAccount(call.host, acl::kDefaultUser)->user)) {
    call.reply.Error(call.host.access.knows_users() ? kNeedlessPassword : kUsersUnknown);
  } else if (AuthWithPassword(call, arguments.size() == 2 ? acl::kDefaultUser : arguments[1],
                              arguments.back())) {
    call.reply.Ok();
  }
  return absl::OkStatus();
}

absl::Status Hello(Call& call) {
  const std::optional<HelloOptions> options = ReadHelloOptions(call);
  if (!options) return absl::OkStatus();
  Session& session = call.session;
  if (options->user && !AuthWithPassword(call, *options->user, options->password)) {
    return absl::OkStatus();
  }
  if (!session.is_authenticated) {
    call.reply.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
    return absl::OkStatus();
  }
  if (options->name) session.name = *options->name;
  if (options->protocol) session.protocol = *options->protocol;

  // As in Redis, the reply already uses the new protocol.
  resp::Writer& reply = call.reply;
  reply.set_protocol(session.protocol);
  reply.Map(session.is_at_sentinel() ? 6 : 7);
  reply.Bulk("server");
  reply.Bulk("redis");
  reply.Bulk("version");
  reply.Bulk(kRedisVersion);
  reply.Bulk("proto");
  reply.Integer(static_cast<int64_t>(session.protocol));
  reply.Bulk("id");
  reply.Integer(static_cast<int64_t>(session.id));
  reply.Bulk("mode");
  reply.Bulk(ModeOf(call));
  if (!session.is_at_sentinel()) {
    reply.Bulk("role");
    reply.Bulk(session.endpoint == Endpoint::kReplica ? "replica" : "master");
  }
  reply.Bulk("modules");
  reply.Array(0);
  return absl::OkStatus();
}

absl::Status Select(Call& call) {
  const std::optional<int> database = ReadDatabase(call, call.arguments[1]);
  if (!database) return absl::OkStatus();
  call.database = call.session.database = *database;
  call.reply.Ok();
  return absl::OkStatus();
}

// Replies at once that no replica has the client's writes. NoKV has no replicas in the sense of
// Redis, so there is nothing to wait for.
absl::Status Wait(Call& call) {
  if (ReadInteger(call, call.arguments[1]) && CheckWaitTimeout(call)) call.reply.Integer(0);
  return absl::OkStatus();
}

absl::Status WaitAof(Call& call) {
  const std::optional<int64_t> local = ReadInteger(call, call.arguments[1]);
  if (!local) return absl::OkStatus();
  if (*local != 0 && *local != 1) {
    call.reply.Error("ERR value is out of range, value must between 0 and 1");
    return absl::OkStatus();
  }
  if (!ReadCount(call, call.arguments[2]) || !CheckWaitTimeout(call)) return absl::OkStatus();
  const auto& request_sync = call.host.config.request_sync;
  // As in Redis, a block or a script doesn't wait.
  if (request_sync && !call.is_executed) request_sync();
  call.reply.Array(2);
  call.reply.Integer(request_sync && call.is_executed ? 0 : 1);
  call.reply.Integer(0);  // The replicas, as in WAIT.
  return absl::OkStatus();
}

}  // namespace nokv::command
