// The library `redis`. Its error texts are those of Redis 7.0.
#include "gateway/script/context.h"
#include "gateway/script/libraries.h"
#include "gateway/script/reply.h"
#include "gateway/script/sha1.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <span>

namespace nokv::script {
namespace {

[[noreturn]] void RaiseRedisError(lua_State* lua, std::string_view message) {
  PushError(lua, message);
  RaiseValue(lua);
}

// Replaces the number at `index` by its text, with all digits that it needs.
void WriteNumber(lua_State* lua, int index) {
  constexpr int kDigits = 17;
  constexpr double kSmall = 1e15;
  const double number = lua_tonumber(lua, index);
  const bool is_integer = std::abs(number) < kSmall && std::trunc(number) == number && number != 0;
  char text[32];
  char* const end = text + sizeof(text);
  const char* const text_end =
      is_integer ? std::to_chars(text, end, static_cast<int64_t>(number)).ptr
                 : std::to_chars(text, end, number, std::chars_format::general, kDigits).ptr;
  lua_pushlstring(lua, text, static_cast<size_t>(text_end - text));
  lua_replace(lua, index);
}

// Collects the arguments as the words of a command. Returns Redis's error if they are invalid.
std::string_view CollectWords(lua_State* lua, std::vector<std::string_view>* words) {
  words->clear();
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  for (int i = 1; i <= count; ++i) {
    const int type = lua_type(lua, i);
    if (type != LUA_TNUMBER && type != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    if (type == LUA_TNUMBER) WriteNumber(lua, i);
    words->push_back(TextAt(lua, i));
  }
  return {};
}

absl::Status RunWords(Context& context) {
  RunState& run = *context.run;
  const Suspension suspension(context);
  return run.commands->Run(run.words, run.protocol, &run.reply);
}

// Runs a command and pushes its reply. Returns false if the reply is an error.
bool RunCommand(lua_State* lua) {
  Context& context = ContextOf(lua);
  RunState& run = *context.run;
  if (!run.stop.ok()) Stop(lua, run.stop);
  if (const std::string_view error = CollectWords(lua, &run.words); !error.empty()) {
    lua_settop(lua, 0);
    PushError(lua, error);
    return false;
  }
  run.ClearReply();
  absl::Status status = RunWords(context);
  if (!status.ok()) Stop(lua, std::move(status));
  lua_settop(lua, 0);
  std::string_view reply = run.reply;
  const bool is_error = reply.starts_with('-');
  PushReply(lua, &reply);
  return !is_error;
}

int CallRedis(lua_State* lua) { return RunCommand(lua) ? 1 : lua_error(lua); }

int ProtectedCallRedis(lua_State* lua) {
  RunCommand(lua);
  return 1;
}

int ErrorReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    PushError(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  std::string_view text = lua_tostring(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  PushError(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  return 1;
}

int StatusReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    PushError(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int Sha1OfText(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseRedisError(lua, "ERR wrong number of arguments");
  const std::string hex = Sha1Hex(lua_isstring(lua, 1) != 0 ? TextAt(lua, 1) : "");
  lua_pushlstring(lua, hex.data(), hex.size());
  return 1;
}

int WriteLog(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  if (arguments < 2) RaiseRedisError(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    RaiseRedisError(lua, "ERR First argument must be a number (log level).");
  }
  const lua_Integer level = lua_tointeger(lua, 1);
  const bool is_level = level >= static_cast<lua_Integer>(LogLevel::kDebug) &&
                        level <= static_cast<lua_Integer>(LogLevel::kWarning);
  if (!is_level) RaiseRedisError(lua, "ERR Invalid debug level.");
  std::string text;
  for (int i = 2; i <= arguments && text.size() < kLogBytesMax; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i > 2) text += ' ';
    text += TextAt(lua, i).substr(0, kLogBytesMax);
  }
  RunOf(lua).commands->Log(static_cast<LogLevel>(level), text);
  return 0;
}

int SetProtocol(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseRedisError(lua, "ERR redis.setresp() requires one argument.");
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) RaiseRedisError(lua, "ERR RESP version must be 2 or 3.");
  RunOf(lua).protocol = static_cast<resp::Protocol>(version);
  return 0;
}

// Has no effect: a cluster replicates all writes, and an embedded database none.
int SetReplication(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseRedisError(lua, "ERR redis.set_repl() requires two arguments.");
  const lua_Integer flags = lua_tointeger(lua, 1);
  if ((flags & ~lua_Integer{3}) == 0) return 0;
  RaiseRedisError(
      lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

// redis.acl_check_cmd(): true if the user may run the command.
int MayRunCommand(lua_State* lua) {
  RunState& run = RunOf(lua);
  if (const std::string_view error = CollectWords(lua, &run.words); !error.empty()) {
    RaiseRedisError(lua, error);
  }
  if (!run.commands->HasCommand(run.words)) {
    RaiseRedisError(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, run.commands->MayRun(run.words) ? 1 : 0);
  return 1;
}

// redis.breakpoint(): false, because no debugger is connected.
int ReturnFalse(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int ReturnTrue(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int ReturnNothing(lua_State*) { return 0; }

constexpr luaL_Reg kRedisFunctions[] = {{"acl_check_cmd", MayRunCommand},
                                        {"breakpoint", ReturnFalse},
                                        {"call", CallRedis},
                                        {"debug", ReturnNothing},
                                        {"error_reply", ErrorReply},
                                        {"log", WriteLog},
                                        {"pcall", ProtectedCallRedis},
                                        {"replicate_commands", ReturnTrue},
                                        {"set_repl", SetReplication},
                                        {"setresp", SetProtocol},
                                        {"sha1hex", Sha1OfText},
                                        {"status_reply", StatusReply},
                                        {nullptr, nullptr}};

constexpr luaL_Reg kLoadingFunctions[] = {
    {"log", WriteLog}, {"register_function", RegisterFunction}, {nullptr, nullptr}};

struct NamedNumber {
  const char* name;
  int number;
};

constexpr NamedNumber kNumbers[] = {{"LOG_DEBUG", 0},
                                    {"LOG_VERBOSE", 1},
                                    {"LOG_NOTICE", 2},
                                    {"LOG_WARNING", 3},
                                    {"REDIS_VERSION_NUM", 0x00070400}};

constexpr NamedNumber kReplicationNumbers[] = {
    {"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_REPLICA", 2}, {"REPL_SLAVE", 2}, {"REPL_ALL", 3}};

// Sets fields of the table at the top of the stack.
void SetNumbers(lua_State* lua, std::span<const NamedNumber> numbers) {
  for (const NamedNumber& item : numbers) {
    lua_pushinteger(lua, item.number);
    lua_setfield(lua, -2, item.name);
  }
}

void SetConstants(lua_State* lua) {
  SetNumbers(lua, kNumbers);
  lua_pushliteral(lua, "7.4.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace

void AddRedis(lua_State* lua) {
  luaL_register(lua, "redis", kRedisFunctions);
  SetConstants(lua);
  SetNumbers(lua, kReplicationNumbers);
  lua_pop(lua, 1);
}

void PushLoadingRedis(lua_State* lua) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kLoadingFunctions);
  SetConstants(lua);
}

}  // namespace nokv::script
