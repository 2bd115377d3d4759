#include "gateway/command/access/command_catalog.h"

#include "gateway/command/handlers.h"
#include "gateway/command/key_specs.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::command {
namespace {

using CallWords = std::span<const std::string_view>;

struct MissingCommands {
  std::string_view names;  // Separated by spaces, as are the categories.
  std::string_view categories;
};

constexpr std::array kMissingCommands = {
    MissingCommands{"cluster|countkeysinslot cluster|getkeysinslot cluster|links", "slow"},
    MissingCommands{"lolwut", "read fast"},
    MissingCommands{
        "bgrewriteaof debug failover module|load module|loadex module|unload replicaof "
        "shutdown slaveof cluster|addslots cluster|addslotsrange cluster|bumpepoch "
        "cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover "
        "cluster|flushslots cluster|forget cluster|meet cluster|replicas cluster|replicate "
        "cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves",
        "admin slow dangerous"},
};

// See CatalogEntry::equivalents. Add each new command that reads or changes data.
std::vector<std::string_view> EquivalentsOf(std::string_view name) {
  if (HasWord("hexpire hexpireat hpexpire hpexpireat", name)) return {"hdel"};
  if (HasWord("hexpiretime hpexpiretime hpttl httl", name)) return {"hexists"};
  if (HasWord("hgetdel hgetex", name)) return {"hdel", "hget"};
  if (name == "hpersist") return {"hset"};
  if (name == "hsetex") return {"hdel", "hset"};
  if (name == "msetex") return {"mset", "set"};
  return {};
}

std::vector<acl::CatalogEntry> CatalogEntries() {
  std::vector<acl::CatalogEntry> entries;
  for (const Command* const command : AllCommands()) {
    const bool is_own = command->group == Group::kSentinel || command->handler == Follow ||
                        command->since > "7.0.0";
    entries.push_back({.name = command->name,
                       .categories = CategoriesOf(*command),
                       .is_always_allowed = (command->flags & kNoAuth) != 0,
                       .is_in_redis = !is_own,
                       .equivalents = EquivalentsOf(command->name)});
    for (std::string_view& category : entries.back().categories) category.remove_prefix(1);
  }
  for (const MissingCommands& missing : kMissingCommands) {
    for (const std::string_view name : SplitWords(missing.names)) {
      entries.push_back({.name = name, .categories = SplitWords(missing.categories)});
    }
  }
  return entries;
}

acl::Rights RightsOfKeyFlags(uint16_t flags) {
  acl::Rights rights = 0;
  if ((flags & kAccess) != 0) rights |= acl::kRead;
  if ((flags & (kInsert | kUpdate | kDelete)) != 0) rights |= acl::kWrite;
  return rights;
}

// The next functions read options exactly as the handlers do. A search for a keyword would not do:
// a client could hide a key behind a group, a password or another key that is named like one.

// Adds the key of the last STORE of SORT, GEORADIUS or GEORADIUSBYMEMBER.
void AddStoreKey(CallWords words, size_t first_option, std::vector<acl::KeyUse>& keys) {
  size_t target = 0;
  for (size_t i = first_option; i + 1 < words.size(); ++i) {
    if (IsWord(words[i], "store") || IsWord(words[i], "storedist")) {
      target = ++i;
    } else if (IsWord(words[i], "by") || IsWord(words[i], "get")) {
      ++i;
    }
  }
  if (target != 0) keys.push_back({.word = target, .rights = acl::kWrite});
}

void AddStreamKeys(CallWords words, std::vector<acl::KeyUse>& keys) {
  for (size_t i = 1; i < words.size(); ++i) {
    if (IsWord(words[i], "streams")) {
      const size_t streams = (words.size() - i - 1) / 2;
      for (size_t j = 1; j <= streams; ++j) keys.push_back({.word = i + j, .rights = acl::kRead});
      return;
    }
    if (IsWord(words[i], "group")) {
      i += 2;
    } else if (IsWord(words[i], "count") || IsWord(words[i], "block")) {
      ++i;
    }
  }
}

void AddMigratedKeys(const Command& command, CallWords words, std::vector<acl::KeyUse>& keys) {
  const KeyPlaces places = PlacesOfKeys(command, words);
  for (size_t i = places.first; i < places.end; ++i) {
    keys.push_back({.word = i, .rights = acl::kReadAndWrite});
  }
  if (keys.empty()) keys.push_back({.word = 3, .rights = acl::kReadAndWrite});  // The empty key.
}

void AddUsedKeys(const Command& command, size_t place, CallWords words,
                 std::vector<acl::KeyUse>& keys) {
  static const auto* const specs_by_place = [] {
    auto* specs = new std::vector<std::span<const KeySpec>>;
    for (const Command* const one : AllCommands()) specs->push_back(KeySpecsOf(one->name));
    return specs;
  }();
  const std::span<const KeySpec> specs = (*specs_by_place)[place];
  if (specs.empty() || !HasArity(command, words.size())) return;
  const KeySpec& last = specs.back();
  const bool is_one_key = last.kind == KeySpec::Kind::kRange && last.last == 0 &&
                          last.keyword.empty() && (last.flags & (kVariableFlags | kNotKey)) == 0;
  if (specs.size() == 1 && is_one_key) {
    keys.push_back(
        {.word = static_cast<size_t>(last.start), .rights = RightsOfKeyFlags(last.flags)});
  } else if (command.handler == Set) {
    const bool gets = std::any_of(words.begin() + 3, words.end(),
                                  [](std::string_view word) { return IsWord(word, "get"); });
    keys.push_back({.word = 1, .rights = gets ? acl::kReadAndWrite : acl::kWrite});
  } else if (command.handler == Sort || last.keyword == "STOREDIST") {
    keys.push_back({.word = 1, .rights = acl::kRead});
    AddStoreKey(words, command.handler == Sort ? 2 : static_cast<size_t>(last.start), keys);
  } else if (command.handler == SortRo) {
    keys.push_back({.word = 1, .rights = acl::kRead});
  } else if ((command.flags & kNamesStreams) != 0) {
    AddStreamKeys(words, keys);
  } else if (command.handler == Migrate) {
    AddMigratedKeys(command, words, keys);
  } else {
    for (const FoundKey& key : FindKeys(command, words)) {
      keys.push_back({.word = key.place, .rights = RightsOfKeyFlags(key.flags)});
    }
    // FindKeys() finds none if a list of keys is empty or has an invalid length. Most handlers then
    // fail, but PFMERGE still writes its first key.
    if (keys.empty() && command.first_key != 0) {
      keys.push_back({.word = static_cast<size_t>(command.first_key),
                      .rights = RightsOfKeyFlags(specs[0].flags)});
    }
  }
}

// The handlers refuse the numbers for which this finds no database.
acl::Databases DatabasesOf(const Command& command, CallWords words, int selected) {
  const auto named = [&](size_t i) {
    return acl::DatabaseBit(i < words.size() ? resp::ParseInteger(words[i]).value_or(-1) : -1);
  };
  const Handler handler = command.handler;
  if (handler == Select) return named(1);
  if (handler == SwapDb) return named(1) | named(2);
  if (handler == FlushAll || command.name == "sync") return acl::kAllDatabases;
  if ((command.flags & (kWrite | kReadOnly | kCountsKeys)) == 0 && command.first_key == 0 &&
      command.group != Group::kGeneric) {
    return 0;
  }
  acl::Databases databases = acl::DatabaseBit(selected);
  if (handler == Move) databases |= named(2);
  for (size_t i = 4; handler == Copy && i < words.size(); ++i) databases |= named(i);
  return databases;
}

}  // namespace

const acl::Catalog& CommandCatalog() {
  static const acl::Catalog* const catalog = new acl::Catalog(CatalogEntries());
  return *catalog;
}

std::vector<std::string_view> CategoriesOf(const Command& command) {
  if (command.handler == nullptr) return {"@slow"};  // The command has only subcommands.
  const uint32_t flags = command.flags;
  const Group group = command.group;
  const bool is_sort = command.handler == Sort || command.handler == SortRo;
  const bool is_admin =
      (flags & kAdmin) != 0 || command.handler == LastSave || command.handler == Role;
  const bool is_for_database = group == Group::kServer && (flags & (kWrite | kReadOnly)) != 0 &&
                               (command.first_key == 0 || command.handler == Restore);
  const bool is_for_connection = group == Group::kConnection ||
                                 command.name.starts_with("command") ||
                                 (group == Group::kCluster && !command.name.starts_with("cluster"));
  const std::array<std::pair<bool, std::string_view>, 21> candidates = {{
      {(group == Group::kGeneric && !is_sort) || is_for_database, "@keyspace"},
      {(flags & kReadOnly) != 0 && group != Group::kScripting, "@read"},
      {(flags & kWrite) != 0, "@write"},
      {group == Group::kSet || is_sort, "@set"},
      {group == Group::kSortedSet || is_sort, "@sortedset"},
      {group == Group::kList || is_sort, "@list"},
      {group == Group::kHash, "@hash"},
      {group == Group::kString, "@string"},
      {group == Group::kBitmap, "@bitmap"},
      {group == Group::kHyperLogLog, "@hyperloglog"},
      {group == Group::kGeo, "@geo"},
      {group == Group::kStream, "@stream"},
      {(flags & Flags::kPubSub) != 0, "@pubsub"},
      {is_admin, "@admin"},
      {(flags & kFast) != 0, "@fast"},
      {(flags & kFast) == 0, "@slow"},
      {(flags & kBlocking) != 0, "@blocking"},
      {is_admin || (flags & kDangerous) != 0, "@dangerous"},
      {is_for_connection, "@connection"},
      {group == Group::kTransactions, "@transaction"},
      {group == Group::kScripting, "@scripting"},
  }};
  std::vector<std::string_view> categories;
  for (const auto& [is_in, name] : candidates) {
    if (is_in) categories.push_back(name);
  }
  return categories;
}

acl::Request RequestOf(const Command& command, std::span<const std::string_view> words,
                       int database, std::vector<acl::KeyUse>& keys) {
  acl::Request request{.command = PlaceOf(command),
                       .words = words,
                       .databases = DatabasesOf(command, words, database)};
  keys.clear();
  AddUsedKeys(command, request.command, words, keys);
  request.keys = keys;
  const Handler handler = command.handler;
  if (handler == PublishToChannel || handler == PublishToShardChannel) {
    request.channels = std::min<size_t>(1, words.size() - 1);
  } else if (handler == SubscribeChannels || handler == SubscribeShardChannels ||
             handler == SubscribePatterns) {
    request.channels = words.size() - 1;
    request.has_channel_patterns = handler == SubscribePatterns;
  }
  return request;
}

}  // namespace nokv::command
