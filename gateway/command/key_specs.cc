#include "gateway/command/key_specs.h"

#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/resp/integer.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::command {
namespace {

using Kind = KeySpec::Kind;

constexpr KeySpec KeyRange(KeySpec spec, uint16_t flags) {
  spec.kind = Kind::kRange;
  spec.flags = flags;
  return spec;
}

constexpr KeySpec KeyAt(int place, uint16_t flags) { return KeyRange({.start = place}, flags); }

constexpr KeySpec CountedKeys(int place, uint16_t flags) {
  return {.start = place, .kind = Kind::kCounted, .flags = flags};
}

constexpr KeySpec KeysAnywhere(uint16_t flags) { return {.kind = Kind::kAnywhere, .flags = flags}; }

struct KeyRow {
  std::string_view names;  // Separated by spaces.
  std::array<KeySpec, 3> specs;
};

constexpr std::array kKeyRows = {
    KeyRow{"bitcount bitfield_ro bitpos dump expiretime geodist geohash geopos georadius_ro "
           "georadiusbymember_ro geosearch get getbit getrange hget hgetall hkeys hmget "
           "hrandfield hscan hvals lindex lpos lrange pexpiretime pttl smembers smismember "
           "srandmember sscan substr ttl xpending xrange xrevrange zcount zlexcount zmscore "
           "zrandmember zrange zrangebylex zrangebyscore zrank zrevrange zrevrangebylex "
           "zrevrangebyscore zrevrank zscan zscore hexpiretime hpexpiretime hpttl httl",
           {KeyAt(1, kRo | kAccess)}},
    KeyRow{"expire expireat geoadd hmset hset lset persist pexpire pexpireat setrange xack "
           "xadd xclaim xsetid zadd hexpire hexpireat hpersist hpexpire hpexpireat hsetex",
           {KeyAt(1, kRw | kUpdate)}},
    KeyRow{"decr decrby getex getset hincrby hincrbyfloat incr incrby incrbyfloat move "
           "setbit zincrby hgetex",
           {KeyAt(1, kRw | kAccess | kUpdate)}},
    KeyRow{"hdel lrem ltrim srem xautoclaim xdel xtrim zrem zremrangebylex zremrangebyrank "
           "zremrangebyscore",
           {KeyAt(1, kRw | kDelete)}},
    KeyRow{"hexists hlen hstrlen llen scard sismember strlen type xlen zcard", {KeyAt(1, kRo)}},
    KeyRow{"append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd", {KeyAt(1, kRw | kInsert)}},
    KeyRow{"getdel hgetdel lpop rpop spop zpopmax zpopmin", {KeyAt(1, kRw | kAccess | kDelete)}},
    KeyRow{"blmove brpoplpush lmove rpoplpush smove",
           {KeyAt(1, kRw | kAccess | kDelete), KeyAt(2, kRw | kInsert)}},
    KeyRow{"memory|usage object|encoding object|freq object|idletime object|refcount",
           {KeyAt(2, kRo)}},
    KeyRow{"sintercard zdiff zinter zintercard zunion", {CountedKeys(1, kRo | kAccess)}},
    KeyRow{"blpop brpop bzpopmax bzpopmin",
           {KeyRange({.start = 1, .last = -2}, kRw | kAccess | kDelete)}},
    KeyRow{"mget sdiff sinter sunion", {KeyRange({.start = 1, .last = -1}, kRo | kAccess)}},
    KeyRow{"psetex restore restore-asking setex", {KeyAt(1, kOw | kUpdate)}},
    KeyRow{"eval evalsha fcall", {CountedKeys(2, kRw | kAccess | kUpdate)}},
    KeyRow{"eval_ro evalsha_ro fcall_ro", {CountedKeys(2, kRo | kAccess)}},
    KeyRow{"exists touch watch", {KeyRange({.start = 1, .last = -1}, kRo)}},
    KeyRow{"xinfo|consumers xinfo|groups xinfo|stream", {KeyAt(2, kRo | kAccess)}},
    KeyRow{"zdiffstore zinterstore zunionstore",
           {KeyAt(1, kOw | kUpdate), CountedKeys(2, kRo | kAccess)}},
    KeyRow{"bitfield set", {KeyAt(1, kRw | kAccess | kUpdate | kVariableFlags)}},
    KeyRow{"blmpop bzmpop", {CountedKeys(2, kRw | kAccess | kDelete)}},
    KeyRow{"del unlink", {KeyRange({.start = 1, .last = -1}, kRm | kDelete)}},
    KeyRow{"geosearchstore zrangestore", {KeyAt(1, kOw | kUpdate), KeyAt(2, kRo | kAccess)}},
    KeyRow{"lmpop zmpop", {CountedKeys(1, kRw | kAccess | kDelete)}},
    KeyRow{"sdiffstore sunionstore",
           {KeyAt(1, kOw | kUpdate), KeyRange({.start = 2, .last = -1}, kRo | kAccess)}},
    KeyRow{"ssubscribe sunsubscribe", {KeyRange({.start = 1, .last = -1}, kNotKey)}},
    KeyRow{"xgroup|create xgroup|createconsumer", {KeyAt(2, kRw | kInsert)}},
    KeyRow{"xgroup|delconsumer xgroup|destroy", {KeyAt(2, kRw | kDelete)}},
    KeyRow{"bitop", {KeyAt(2, kOw | kUpdate), KeyRange({.start = 3, .last = -1}, kRo | kAccess)}},
    KeyRow{"copy", {KeyAt(1, kRo | kAccess), KeyAt(2, kOw | kUpdate)}},
    KeyRow{"georadius",
           {KeyAt(1, kRo | kAccess), KeyRange({.start = 6, .keyword = "STORE"}, kOw | kUpdate),
            KeyRange({.start = 6, .keyword = "STOREDIST"}, kOw | kUpdate)}},
    KeyRow{"georadiusbymember",
           {KeyAt(1, kRo | kAccess), KeyRange({.start = 5, .keyword = "STORE"}, kOw | kUpdate),
            KeyRange({.start = 5, .keyword = "STOREDIST"}, kOw | kUpdate)}},
    KeyRow{"lcs", {KeyRange({.start = 1, .last = 1}, kRo | kAccess)}},
    KeyRow{
        "migrate",
        {KeyAt(3, kRw | kAccess | kDelete), KeyRange({.start = -2, .keyword = "KEYS", .last = -1},
                                                     kRw | kAccess | kDelete | kIncomplete)}},
    KeyRow{"mset", {KeyRange({.start = 1, .last = -1, .step = 2}, kOw | kUpdate)}},
    KeyRow{"msetex",
           {KeySpec{.start = 1, .step = 2, .kind = Kind::kCounted, .flags = kOw | kUpdate}}},
    KeyRow{"msetnx", {KeyRange({.start = 1, .last = -1, .step = 2}, kOw | kInsert)}},
    KeyRow{"pfcount", {KeyRange({.start = 1, .last = -1}, kRw | kAccess)}},
    KeyRow{"pfdebug", {KeyAt(2, kRw | kAccess)}},
    KeyRow{"pfmerge",
           {KeyAt(1, kRw | kAccess | kInsert), KeyRange({.start = 2, .last = -1}, kRo | kAccess)}},
    KeyRow{"rename", {KeyAt(1, kRw | kAccess | kDelete), KeyAt(2, kOw | kUpdate)}},
    KeyRow{"renamenx", {KeyAt(1, kRw | kAccess | kDelete), KeyAt(2, kOw | kInsert)}},
    KeyRow{"setnx", {KeyAt(1, kOw | kInsert)}},
    KeyRow{"sinterstore",
           {KeyAt(1, kRw | kUpdate), KeyRange({.start = 2, .last = -1}, kRo | kAccess)}},
    KeyRow{"sort",
           {KeyAt(1, kRo | kAccess), KeysAnywhere(kRo | kAccess), KeysAnywhere(kOw | kUpdate)}},
    KeyRow{"sort_ro", {KeyAt(1, kRo | kAccess), KeysAnywhere(kRo | kAccess)}},
    KeyRow{"spublish", {KeyAt(1, kNotKey)}},
    KeyRow{"xgroup|setid", {KeyAt(2, kRw | kUpdate)}},
    KeyRow{"xread",
           {KeyRange({.start = 1, .keyword = "STREAMS", .last = -1, .limit = 2}, kRo | kAccess)}},
    KeyRow{"xreadgroup",
           {KeyRange({.start = 4, .keyword = "STREAMS", .last = -1, .limit = 2}, kRo | kAccess)}},
};

constexpr std::array<std::pair<uint16_t, std::string_view>, 11> kKeyFlagNames = {{
    {kRo, "RO"},
    {kRw, "RW"},
    {kOw, "OW"},
    {kRm, "RM"},
    {kAccess, "access"},
    {kUpdate, "update"},
    {kInsert, "insert"},
    {kDelete, "delete"},
    {kNotKey, "not_key"},
    {kIncomplete, "incomplete"},
    {kVariableFlags, "variable_flags"},
}};

using Words = std::span<const std::string_view>;

// Returns the index of the word after the keyword, or 0 if the keyword is absent.
int FindKeyword(const KeySpec& spec, Words words) {
  const auto count = static_cast<int>(words.size());
  const int step = spec.start > 0 ? 1 : -1;
  const std::string keyword = Lowered(spec.keyword);
  for (int i = spec.start > 0 ? spec.start : count + spec.start; i >= 1 && i < count; i += step) {
    if (IsWord(words[static_cast<size_t>(i)], keyword)) return i + 1;
  }
  return 0;
}

// Appends the keys of one specification. Returns false if the words are invalid, or if they don't
// show where the keys are.
bool Append(const KeySpec& spec, Words words, std::vector<FoundKey>* found) {
  if (spec.kind == Kind::kAnywhere) return false;
  const auto count = static_cast<int64_t>(words.size());
  int64_t first = spec.keyword.empty() ? spec.start : FindKeyword(spec, words);
  if (first == 0) return true;  // The keyword is optional.
  if (first >= count) return false;
  int64_t last = first + spec.last;
  if (spec.kind == Kind::kCounted) {
    const int64_t keys = resp::ParseInteger(words[static_cast<size_t>(first)]).value_or(0);
    if (keys <= 0 || keys >= count) return false;
    ++first;
    last = first + (keys - 1) * spec.step;
  } else if (spec.limit != 0) {
    last = first + (count - first) / spec.limit - 1;
  } else if (spec.last < 0) {
    last = count + spec.last;
  }
  if (last >= count || last < first) return false;
  for (int64_t i = first; i <= last; i += spec.step) {
    found->push_back({.place = static_cast<size_t>(i), .flags = spec.flags});
  }
  return (spec.flags & kIncomplete) == 0;
}

// Finds the keys of SORT. If there are several STOREs, the last one counts.
std::vector<FoundKey> FindKeysOfSort(Words words) {
  std::vector<FoundKey> found = {{.place = 1, .flags = kRo | kAccess}};
  for (size_t i = 2; i < words.size(); ++i) {
    if (IsWord(words[i], "limit")) {
      i += 2;
    } else if (IsWord(words[i], "get") || IsWord(words[i], "by")) {
      ++i;
    } else if (IsWord(words[i], "store") && i + 1 < words.size()) {
      found.resize(1);
      found.push_back({.place = i + 1, .flags = kOw | kUpdate});
    }
  }
  return found;
}

// Finds the keys of MIGRATE: its third argument, or all words after KEYS if that argument is empty.
std::vector<FoundKey> FindKeysOfMigrate(Words words) {
  constexpr uint16_t kFlags = kRw | kAccess | kDelete;
  for (size_t i = 6; i < words.size(); ++i) {
    if (!IsWord(words[i], "keys")) continue;
    std::vector<FoundKey> found;
    if (!words[3].empty()) return found;
    while (++i < words.size()) found.push_back({.place = i, .flags = kFlags});
    return found;
  }
  return {{.place = 3, .flags = kFlags}};
}

// Returns the flags for the key of SET or BITFIELD, which depend on the options.
uint16_t ActualFlags(const Command& command, Words words) {
  const auto has = [&](std::string_view option) {
    return std::any_of(words.begin() + 2, words.end(),
                       [&](std::string_view word) { return IsWord(word, option); });
  };
  if (command.handler == Set) {
    if (has("get")) return kRw | kAccess | kUpdate;
    return has("ifeq") ? kRw | kUpdate : kOw | kUpdate;
  }
  return has("set") || has("incrby") ? kRw | kAccess | kUpdate : kRo | kAccess;
}

}  // namespace

std::span<const KeySpec> KeySpecsOf(std::string_view name) {
  using ByName = absl::flat_hash_map<std::string_view, std::span<const KeySpec>>;
  static const ByName* const index = [] {
    auto* by_name = new ByName;
    for (const KeyRow& row : kKeyRows) {
      const auto end = std::find_if(row.specs.begin(), row.specs.end(),
                                    [](const KeySpec& spec) { return spec.kind == Kind::kNone; });
      const std::span<const KeySpec> specs(row.specs.begin(), end);
      for (const std::string_view name_in_row : SplitWords(row.names)) {
        by_name->emplace(name_in_row, specs);
      }
    }
    return by_name;
  }();
  const auto found = index->find(name);
  return found == index->end() ? std::span<const KeySpec>() : found->second;
}

std::vector<std::string_view> NamesOfKeyFlags(uint16_t flags) {
  std::vector<std::string_view> names;
  for (const auto& [flag, name] : kKeyFlagNames) {
    if ((flags & flag) != 0) names.push_back(name);
  }
  return names;
}

std::vector<FoundKey> FindKeys(const Command& command, std::span<const std::string_view> words) {
  if (command.handler == Sort || command.handler == SortRo) return FindKeysOfSort(words);
  if (command.handler == Migrate) return FindKeysOfMigrate(words);
  std::vector<FoundKey> found;
  for (const KeySpec& spec : KeySpecsOf(command.name)) {
    if ((spec.flags & kNotKey) == 0 && !Append(spec, words, &found)) return {};
  }
  for (FoundKey& key : found) {
    if ((key.flags & kVariableFlags) != 0) key.flags = ActualFlags(command, words);
  }
  return found;
}

}  // namespace nokv::command
