#include "gateway/command/key_events.h"

#include "gateway/command/arguments.h"
#include "gateway/command/host.h"
#include "gateway/command/key_specs.h"
#include "gateway/command/recording_keyspace.h"
#include "gateway/resp/integer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using Changes = std::vector<ChangedKey>;

// Maps a command to the event of each key that it changes. If the command removes the key, the
// event `del` follows.
struct Rule {
  std::string_view command;
  EventClass kind;
  std::string_view event;
};

// In alphabetical order. EmitSpecial() handles commands with other events.
constexpr std::array kRules = {
    Rule{"append", kStringEvent, "append"},
    Rule{"bitfield", kStringEvent, "setbit"},
    Rule{"blpop", kListEvent, "lpop"},
    Rule{"brpop", kListEvent, "rpop"},
    Rule{"bzpopmax", kSortedSetEvent, "zpopmax"},
    Rule{"bzpopmin", kSortedSetEvent, "zpopmin"},
    Rule{"decr", kStringEvent, "incrby"},
    Rule{"decrby", kStringEvent, "incrby"},
    Rule{"geoadd", kSortedSetEvent, "zadd"},
    Rule{"getset", kStringEvent, "set"},
    Rule{"hdel", kHashEvent, "hdel"},
    Rule{"hincrby", kHashEvent, "hincrby"},
    Rule{"hincrbyfloat", kHashEvent, "hincrbyfloat"},
    Rule{"hmset", kHashEvent, "hset"},
    Rule{"hset", kHashEvent, "hset"},
    Rule{"hsetnx", kHashEvent, "hset"},
    Rule{"incr", kStringEvent, "incrby"},
    Rule{"incrby", kStringEvent, "incrby"},
    Rule{"incrbyfloat", kStringEvent, "incrbyfloat"},
    Rule{"linsert", kListEvent, "linsert"},
    Rule{"lpop", kListEvent, "lpop"},
    Rule{"lpush", kListEvent, "lpush"},
    Rule{"lpushx", kListEvent, "lpush"},
    Rule{"lrem", kListEvent, "lrem"},
    Rule{"lset", kListEvent, "lset"},
    Rule{"ltrim", kListEvent, "ltrim"},
    Rule{"mset", kStringEvent, "set"},
    Rule{"msetnx", kStringEvent, "set"},
    Rule{"persist", kGenericEvent, "persist"},
    Rule{"pfadd", kStringEvent, "pfadd"},
    Rule{"pfmerge", kStringEvent, "pfadd"},
    Rule{"rpop", kListEvent, "rpop"},
    Rule{"rpush", kListEvent, "rpush"},
    Rule{"rpushx", kListEvent, "rpush"},
    Rule{"sadd", kSetEvent, "sadd"},
    Rule{"setbit", kStringEvent, "setbit"},
    Rule{"setnx", kStringEvent, "set"},
    Rule{"setrange", kStringEvent, "setrange"},
    Rule{"spop", kSetEvent, "spop"},
    Rule{"srem", kSetEvent, "srem"},
    Rule{"zincrby", kSortedSetEvent, "zincr"},
    Rule{"zpopmax", kSortedSetEvent, "zpopmax"},
    Rule{"zpopmin", kSortedSetEvent, "zpopmin"},
    Rule{"zrem", kSortedSetEvent, "zrem"},
    Rule{"zremrangebylex", kSortedSetEvent, "zremrangebylex"},
    Rule{"zremrangebyrank", kSortedSetEvent, "zremrangebyrank"},
    Rule{"zremrangebyscore", kSortedSetEvent, "zremrangebyscore"},
};

// Commands that replace a key by a result, or set its expiry. If they remove the key, because the
// result is empty or the expiry has passed, they only send `del`.
constexpr std::array kStoreRules = {
    Rule{"bitop", kStringEvent, "set"},
    Rule{"expire", kGenericEvent, "expire"},
    Rule{"expireat", kGenericEvent, "expire"},
    Rule{"georadius", kSortedSetEvent, "georadiusstore"},
    Rule{"georadiusbymember", kSortedSetEvent, "georadiusstore"},
    Rule{"geosearchstore", kSortedSetEvent, "geosearchstore"},
    Rule{"pexpire", kGenericEvent, "expire"},
    Rule{"pexpireat", kGenericEvent, "expire"},
    Rule{"sdiffstore", kSetEvent, "sdiffstore"},
    Rule{"sinterstore", kSetEvent, "sinterstore"},
    Rule{"sort", kListEvent, "sortstore"},
    Rule{"sunionstore", kSetEvent, "sunionstore"},
    Rule{"zdiffstore", kSortedSetEvent, "zdiffstore"},
    Rule{"zinterstore", kSortedSetEvent, "zinterstore"},
    Rule{"zrangestore", kSortedSetEvent, "zrangestore"},
    Rule{"zunionstore", kSortedSetEvent, "zunionstore"},
};

template <size_t kCount>
const Rule* FindRule(const std::array<Rule, kCount>& rules, std::string_view command) {
  const auto* const found =
      std::lower_bound(rules.begin(), rules.end(), command,
                       [](const Rule& rule, std::string_view name) { return rule.command < name; });
  return found != rules.end() && found->command == command ? found : nullptr;
}

std::string KeyspaceChannel(int database, std::string_view key) {
  return fmt::format("__keyspace@{}__:{}", database, key);
}

std::string KeyeventChannel(int database, std::string_view event) {
  return fmt::format("__keyevent@{}__:{}", database, event);
}

// Adds the events of one command to the outbox.
class Emitter {
 public:
  explicit Emitter(Call& call) : call_(call) {}

  void Emit(EventClass kind, std::string_view event, const ChangedKey& change) {
    Emit(kind, event, change.database, change.key);
  }

  void Emit(EventClass kind, std::string_view event, int database, std::string_view key) {
    const uint32_t classes = call_.host.event_classes;
    if ((classes & kind) == 0) return;
    if ((classes & kKeyspaceChannel) != 0) Send(KeyspaceChannel(database, key), event);
    if ((classes & kKeyeventChannel) != 0) Send(KeyeventChannel(database, event), key);
  }

  void EmitNew(const ChangedKey& change) {
    if (change.is_new) Emit(kNewKeyEvent, "new", change);
  }

  void EmitDel(const ChangedKey& change) {
    if (!change.is_present) Emit(kGenericEvent, "del", change);
  }

 private:
  void Send(const std::string& channel, std::string_view payload) {
    if (call_.host.messages.subscriptions.CountReceivers(Topic::kChannel, channel) == 0) return;
    call_.host.messages.outbox.Add(Topic::kChannel, channel, payload);
  }

  Call& call_;
};

// Returns the argument after the keys of LMPOP, ZMPOP and their blocking forms.
std::string_view EndToPop(const Call& call, size_t count_at) {
  const std::optional<int64_t> keys = resp::ParseInteger(call.arguments[count_at]);
  return call.arguments[count_at + 1 + static_cast<size_t>(keys.value_or(0))];
}

void EmitPop(const Call& call, Emitter& emitter, const ChangedKey& change) {
  const std::string_view name = call.command->name;
  const std::string_view end = EndToPop(call, name.starts_with('b') ? 2 : 1);
  const bool is_list = name.ends_with("lmpop");
  if (is_list) {
    emitter.Emit(kListEvent, IsWord(end, "left") ? "lpop" : "rpop", change);
  } else {
    emitter.Emit(kSortedSetEvent, IsWord(end, "min") ? "zpopmin" : "zpopmax", change);
  }
  emitter.EmitDel(change);
}

// Returns true if KEEPTTL is among the options, which begin at the index `first`.
bool HasKeepTtl(const Call& call, size_t first) {
  for (size_t i = first; i < call.arguments.size(); ++i) {
    if (IsWord(call.arguments[i], "keepttl")) return true;
    if (IsWord(call.arguments[i], "ifeq")) ++i;
  }
  return false;
}

// Unlike SET, Redis's MSETEX reports the expiry first.
void EmitMSetEx(const Call& call, Emitter& emitter, const Changes& changes) {
  const bool keeps_expiry = HasKeepTtl(call, PlacesOfKeys(*call.command, call.arguments).end);
  for (const ChangedKey& change : changes) {
    emitter.EmitNew(change);
    if (change.expiry_ms != 0 && !keeps_expiry) emitter.Emit(kGenericEvent, "expire", change);
    emitter.Emit(kStringEvent, "set", change);
    if (!change.is_present) emitter.Emit(kExpiredEvent, "expired", change);
  }
}

// Adds the events of SET, SETEX and PSETEX.
void EmitSet(const Call& call, Emitter& emitter, const ChangedKey& change) {
  const bool keeps_expiry = call.command->name == "set" && HasKeepTtl(call, 3);
  emitter.EmitNew(change);
  emitter.Emit(kStringEvent, "set", change);
  if (change.expiry_ms != 0 && !keeps_expiry) emitter.Emit(kGenericEvent, "expire", change);
  if (!change.is_present) emitter.Emit(kExpiredEvent, "expired", change);
}

void EmitGetEx(Emitter& emitter, const ChangedKey& change) {
  if (!change.is_present) return emitter.EmitDel(change);
  emitter.Emit(kGenericEvent, change.expiry_ms == 0 ? "persist" : "expire", change);
}

// Adds the events of RENAME, RENAMENX and MOVE, which remove one key and store another. In Redis
// the new key is always created, because an old one is deleted first.
void EmitMoved(Emitter& emitter, const Changes& changes, std::string_view from_event,
               std::string_view to_event) {
  const ChangedKey& from = changes.front();
  const ChangedKey& to = changes.back();
  emitter.Emit(kNewKeyEvent, "new", to);
  emitter.Emit(kGenericEvent, from_event, from);
  emitter.Emit(kGenericEvent, to_event, to);
}

// Adds the events of LMOVE, RPOPLPUSH and their blocking forms. Redis reports the push before the
// pop.
void EmitListMove(const Call& call, Emitter& emitter, const Changes& changes) {
  const auto& arguments = call.arguments;
  const bool has_ends = call.command->name.ends_with("lmove");
  const bool is_from_left = has_ends && IsWord(arguments[3], "left");
  const bool is_to_left = !has_ends || IsWord(arguments[4], "left");
  const ChangedKey& from = changes.front();
  const ChangedKey& to = changes.back();
  emitter.EmitNew(to);
  emitter.Emit(kListEvent, is_to_left ? "lpush" : "rpush", to);
  emitter.Emit(kListEvent, is_from_left ? "lpop" : "rpop", from);
  emitter.EmitDel(from);
}

// Adds the events of SMOVE.
void EmitSetMove(Emitter& emitter, const Changes& changes) {
  emitter.Emit(kSetEvent, "srem", changes.front());
  emitter.EmitDel(changes.front());
  if (changes.size() < 2) return;
  emitter.EmitNew(changes.back());
  emitter.Emit(kSetEvent, "sadd", changes.back());
}

// Adds the events of COPY and RESTORE. Redis deletes an old key first, so the key counts as new
// even if it existed.
void EmitCreated(Emitter& emitter, const Changes& changes, std::string_view event) {
  const ChangedKey& created = changes.back();
  if (!created.is_present) return emitter.EmitDel(created);
  emitter.Emit(kNewKeyEvent, "new", created);
  emitter.Emit(kGenericEvent, event, created);
}

// Returns true for ZADD with INCR. The options come before the first score.
bool IsIncrement(const Call& call) {
  constexpr std::array<std::string_view, 6> kOptions = {"nx", "xx", "gt", "lt", "ch", "incr"};
  for (const std::string_view word : call.arguments.subspan(2)) {
    const std::string lowered = Lowered(word);
    if (lowered == "incr") return true;
    if (std::find(kOptions.begin(), kOptions.end(), lowered) == kOptions.end()) break;
  }
  return false;
}

void EmitSpecial(const Call& call, Emitter& emitter, const Changes& changes) {
  const std::string_view name = call.command->name;
  if (name == "set" || name == "setex" || name == "psetex") {
    EmitSet(call, emitter, changes.front());
  } else if (name == "msetex") {
    EmitMSetEx(call, emitter, changes);
  } else if (name == "del" || name == "unlink" || name == "getdel" || name == "migrate") {
    for (const ChangedKey& change : changes) emitter.EmitDel(change);
  } else if (name == "zadd") {
    emitter.EmitNew(changes.front());
    emitter.Emit(kSortedSetEvent, IsIncrement(call) ? "zincr" : "zadd", changes.front());
  } else if (name.ends_with("mpop")) {
    EmitPop(call, emitter, changes.front());
  } else if (name == "getex") {
    EmitGetEx(emitter, changes.front());
  } else if (name == "rename" || name == "renamenx") {
    EmitMoved(emitter, changes, "rename_from", "rename_to");
  } else if (name == "move") {
    EmitMoved(emitter, changes, "move_from", "move_to");
  } else if (name.ends_with("lmove") || name.ends_with("rpoplpush")) {
    EmitListMove(call, emitter, changes);
  } else if (name == "smove") {
    EmitSetMove(emitter, changes);
  } else if (name == "copy" || name.starts_with("restore")) {
    EmitCreated(emitter, changes, name == "copy" ? "copy_to" : "restore");
  }
}

// Adds the events that the stream command has listed. Reading through a group changes the stream,
// but causes no event.
void EmitStreamEvents(const Call& call, Emitter& emitter, const Changes& changes) {
  for (const ChangedKey& change : changes) emitter.EmitNew(change);
  for (const StreamEvent& event : call.stream_events) {
    emitter.Emit(kStreamEvent, event.name, call.database, event.key);
  }
}

void EmitChanges(const Call& call, Emitter& emitter, const Changes& changes) {
  if (call.command->group == Group::kStream) {
    EmitStreamEvents(call, emitter, changes);
  } else if (call.command->group == Group::kHash && !call.stream_events.empty()) {
    emitter.EmitNew(changes.front());
    for (const StreamEvent& event : call.stream_events) {
      emitter.Emit(kHashEvent, event.name, changes.front());
    }
    emitter.EmitDel(changes.back());
  } else if (const Rule* const rule = FindRule(kRules, call.command->name)) {
    for (const ChangedKey& change : changes) {
      emitter.EmitNew(change);
      emitter.Emit(rule->kind, rule->event, change);
      emitter.EmitDel(change);
    }
  } else if (const Rule* const store = FindRule(kStoreRules, call.command->name)) {
    emitter.EmitNew(changes.back());
    if (changes.back().is_present) emitter.Emit(store->kind, store->event, changes.back());
    emitter.EmitDel(changes.back());
  } else {
    EmitSpecial(call, emitter, changes);
  }
}

bool MayCauseEvents(const Host& host, const Command& command) {
  // Each call in the script causes its own events.
  if (command.group == Group::kScripting) return false;
  if ((command.flags & kWrite) != 0) return true;
  return (host.event_classes & kKeyMissEvent) != 0 && (command.flags & kReadOnly) != 0 &&
         !command.name.starts_with("object|");
}

bool MayChangeKeys(const Command& command) {
  if (command.group == Group::kScripting) return false;
  return (command.flags & kWrite) != 0 || command.group == Group::kHyperLogLog;
}

// Adds the changed keys to the outbox, for Tracking.
void NoteForTracking(Call& call, const RecordingKeyspace& keyspace) {
  Outbox& outbox = call.host.messages.outbox;
  if (keyspace.has_cleared()) outbox.AddKeyUse(Topic::kNoKeys, {}, call.session.id);
  for (const ChangedKey& change : keyspace.changes()) {
    if (!change.is_quiet) outbox.AddKeyUse(Topic::kChangedKey, change.key, call.session.id);
  }
}

absl::Status RunWithEvents(Call& call) {
  const bool is_write = (call.command->flags & kWrite) != 0;
  RecordingKeyspace keyspace(
      call.keyspace,
      {.finds_new_keys = (call.host.event_classes & kNewKeyEvent) != 0, .notes_misses = !is_write});
  Call recorded{.arguments = call.arguments,
                .named = call.named,
                .command = call.command,
                .database = call.database,
                .is_authenticated = call.is_authenticated,
                .is_in_block = call.is_in_block,
                .is_executed = call.is_executed,
                .is_repeated = call.is_repeated,
                .random = call.random,
                .has_waited = call.has_waited,
                .is_scripted = call.is_scripted,
                .permissions = call.permissions,
                .session = call.session,
                .host = call.host,
                .keyspace = keyspace,
                .reply = call.reply};
  RETURN_IF_ERROR(call.command->handler(recorded));
  call.wait = recorded.wait;
  call.elements_left = recorded.elements_left;
  call.stream_events = std::move(recorded.stream_events);
  Emitter emitter(call);
  for (const std::string_view key : keyspace.misses()) {
    emitter.Emit(kKeyMissEvent, "keymiss", call.database, key);
  }
  if (!keyspace.changes().empty()) EmitChanges(call, emitter, keyspace.changes());
  if (call.host.notes_changes()) NoteForTracking(call, keyspace);
  return absl::OkStatus();
}

// Returns the time in ms after which the key or a field expires without a message; 0 means never.
// An embedded database reports expired keys, but a cluster doesn't.
uint64_t TimeToLive(Call& call, std::string_view key) {
  if (!call.host.backend.may_overlap()) return 0;
  const absl::StatusOr<const backend::Object*> object = call.keyspace.Find(call.database, key);
  if (!object.ok() || *object == nullptr) return 0;
  uint64_t expiry_ms = (*object)->expiry_ms;
  const backend::ExpiringFields& fields = (*object)->fields;
  if (fields && (expiry_ms == 0 || fields.first_ms < expiry_ms)) expiry_ms = fields.first_ms;
  if (expiry_ms == 0) return 0;
  const uint64_t now_ms = call.keyspace.now_ms();
  return std::max(expiry_ms, now_ms) - now_ms + 1;
}

// Adds an event that belongs to no command.
void EmitFirst(Host& host, uint32_t cause, std::string_view name, int database,
               std::string_view key) {
  if ((host.event_classes & cause) == 0) return;
  const auto send = [&host](const std::string& channel, std::string_view payload) {
    if (host.messages.subscriptions.CountReceivers(Topic::kChannel, channel) == 0) return;
    host.messages.outbox.AddFirst({.channel = channel, .payload = std::string(payload)});
  };
  if ((host.event_classes & kKeyspaceChannel) != 0) {
    send(KeyspaceChannel(database, key), name);
  }
  if ((host.event_classes & kKeyeventChannel) != 0) send(KeyeventChannel(database, name), key);
}

}  // namespace

absl::Status RunCommand(Call& call) {
  const Command& command = *call.command;
  const bool has_events = (call.host.event_classes != 0 && MayCauseEvents(call.host, command)) ||
                          (call.host.notes_changes() && MayChangeKeys(command));
  RETURN_IF_ERROR(has_events ? RunWithEvents(call) : command.handler(call));
  const bool reads = (command.flags & kReadOnly) != 0 && command.group != Group::kScripting;
  if (call.is_tracked && reads) NoteReads(call);
  return absl::OkStatus();
}

void NoteReads(Call& call) {
  for (const FoundKey& key : FindKeys(*call.command, call.arguments)) {
    const std::string_view name = call.arguments[key.place];
    call.host.messages.outbox.AddKeyUse(Topic::kReadKey, name, call.session.id,
                                        TimeToLive(call, name));
  }
}

void NoteUnknownChange(Host& host) {
  constexpr uint64_t kChangeMs = 5'000;
  host.messages.outbox.AddFirst({.kind = Topic::kNoKeys, .channel = {}, .payload = {}});
  host.messages.unknown_change_ends_ms = host.now_ms() + kChangeMs;
}

void NoteRemovedKey(Host& host, uint32_t cause, int database, std::string_view key) {
  if (host.notes_changes()) {
    host.messages.outbox.AddFirst(
        {.kind = Topic::kChangedKey, .channel = std::string(key), .payload = {}});
  }
  const std::string_view expired = cause == kHashEvent ? "hexpired" : "expired";
  EmitFirst(host, cause, cause == kEvictedEvent ? "evicted" : expired, database, key);
}

void NoteExpiredFields(Host& host, int database, std::string_view key, uint64_t fields) {
  host.statistics.expired_fields.Add(fields);
  NoteRemovedKey(host, kHashEvent, database, key);
}

void NoteEndedHash(Host& host, int database, std::string_view key, uint64_t fields) {
  NoteExpiredFields(host, database, key, fields);
  EmitFirst(host, kGenericEvent, "del", database, key);
}

}  // namespace nokv::command
