#include "ops/import/follow/translation.h"

#include "gateway/command/key_specs.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/string_value.h"
#include "ops/import/follow/source_link.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <string>

namespace nokv::backup {
namespace {

using backend::ObjectType;
using command::IsWord;

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::any_of(names.begin(), names.end(),
                     [word](std::string_view name) { return IsWord(word, name); });
}

bool HasWordFrom(Words words, size_t first, std::string_view name) {
  const Words rest = words.subspan(std::min(first, words.size()));
  return std::any_of(rest.begin(), rest.end(),
                     [name](std::string_view word) { return IsWord(word, name); });
}

// Returns the `count` groups of `step` words that follow words[place], which is the count.
Words CountedWords(Words words, size_t place, size_t step) {
  if (place >= words.size()) return {};
  const auto count = static_cast<size_t>(resp::ParseInteger(words[place]).value_or(0));
  const Words rest = words.subspan(place + 1);
  return count <= rest.size() / step ? rest.first(count * step) : Words();
}

absl::Status ChangeNothing(CommandRunner&, Words) { return absl::OkStatus(); }

// For relative expiries, which Redis 6 sends, and for commands that store the time.
absl::Status RunAtRealTime(CommandRunner& runner, Words words) {
  return runner.Run(words, runner.real_time_ms());
}

// Redis and Valkey send absolute times instead. At the real time, other fields would expire early.
absl::Status RefuseRelativeExpiry(CommandRunner&, Words) {
  return UnimplementedError("relative expiries of hash fields");
}

// A node of a cluster sends RESTORE-ASKING for a key that has moved to it. The command can't run at
// the real time, because it would leave out the fields of a hash that have expired by then.
absl::Status TranslateRestore(CommandRunner& runner, Words words) {
  std::vector<std::string_view> plain(words.begin(), words.end());
  plain[0] = "restore";
  const int64_t lifetime_ms = resp::ParseInteger(words[2]).value_or(0);
  const std::string expiry =
      std::to_string(runner.real_time_ms() + static_cast<uint64_t>(lifetime_ms));
  if (lifetime_ms > 0 && !HasWordFrom(words, 4, "absttl")) {
    plain[2] = expiry;
    plain.emplace_back("absttl");
  }
  return runner.Run(plain);
}

absl::Status SetWithOptions(CommandRunner& runner, Words key_and_value, Words options) {
  std::vector<std::string_view> words = {"set", key_and_value[0], key_and_value[1]};
  bool is_relative = false;
  for (size_t i = 0; i < options.size(); ++i) {
    if (IsOneOf(options[i], {"ifeq", "ifne", "ifdeq", "ifdne"})) {
      ++i;
    } else if (!IsOneOf(options[i], {"nx", "xx", "get"})) {
      is_relative |= IsOneOf(options[i], {"ex", "px"});
      words.push_back(options[i]);
    }
  }
  return is_relative ? RunAtRealTime(runner, words) : runner.Run(words);
}

absl::Status TranslateSet(CommandRunner& runner, Words words) {
  if (words.size() == 3) return runner.Run(words);
  return SetWithOptions(runner, words.subspan(1), words.subspan(3));
}

// MSETEX count (key value)... options
absl::Status TranslateMSetEx(CommandRunner& runner, Words words) {
  const Words pairs = CountedWords(words, 1, 2);
  if (pairs.empty()) return SyntaxFailure();
  for (size_t i = 0; i < pairs.size(); i += 2) {
    RETURN_IF_ERROR(SetWithOptions(runner, pairs.subspan(i), words.subspan(2 + pairs.size())));
  }
  return absl::OkStatus();
}

absl::Status TranslateDelete(CommandRunner& runner, Words words) {
  return runner.Run({"del", words[1]});
}

// HSETEX key options FIELDS count (field value)... options
// HPEXPIREAT key time options FIELDS count field... options
absl::Status TranslateFields(CommandRunner& runner, Words words) {
  const bool sets = IsWord(words[0], "hsetex");
  std::vector<std::string_view> plain = {words[0], words[1]};
  Words fields;
  for (size_t i = 2; i < words.size(); ++i) {
    if (IsWord(words[i], "fields") && i + 1 < words.size()) {
      fields = words.subspan(i, 2 + CountedWords(words, i + 1, sets ? 2 : 1).size());
      i += fields.size() - 1;
    } else if (!sets || !IsOneOf(words[i], {"nx", "xx", "fnx", "fxx"})) {
      if (IsOneOf(words[i], {"ex", "px"})) return RefuseRelativeExpiry(runner, words);
      plain.push_back(words[i]);
    }
  }
  plain.insert(plain.end(), fields.begin(), fields.end());
  return runner.Run(plain);
}

// ZREMRANGEBYLEX key min max
// ZRANGESTORE target key min max options
// If the scores differ, a range of members depends on the random levels of Redis's skip list.
absl::Status TranslateRange(CommandRunner& runner, Words words) {
  const bool stores = IsWord(words[0], "zrangestore");
  for (size_t i = 5; i + 1 < words.size(); ++i) {
    if (IsWord(words[i], "limit") && words[i + 1].starts_with('-')) {
      return UnimplementedError("results of LIMIT with a negative offset, which differ by version");
    }
  }
  const Words range = words.subspan(stores ? 2 : 1);
  const bool is_unbounded = IsOneOf(range[1], {"-", "+"}) && IsOneOf(range[2], {"-", "+"});
  if (is_unbounded || (stores && !HasWordFrom(words, 5, "bylex"))) return runner.Run(words);
  ASSIGN_OR_RETURN(const backend::Object* const object,
                   runner.Find(range[0], ObjectType::kSortedSet));
  if (object == nullptr) return runner.Run(words);
  const auto [lowest, highest] =
      types::SortedSet(runner.keyspace(), runner.database(), range[0], object).ScoreLimits();
  if (lowest == highest) return runner.Run(words);
  return UnimplementedError("results of BYLEX with different scores, which Redis leaves open");
}

// BITOP DIFF | DIFF1 | ANDOR | ONE target source...
absl::Status TranslateBitOp(CommandRunner& runner, Words words) {
  if (!IsOneOf(words[1], {"diff", "diff1", "andor", "one"})) return runner.Run(words);
  std::string first;
  std::string others;    // The bits that another source has.
  std::string repeated;  // The bits that two sources have.
  std::string buffer;
  for (size_t i = 3; i < words.size(); ++i) {
    ASSIGN_OR_RETURN(const backend::Object* const object,
                     runner.Find(words[i], ObjectType::kString));
    const types::String text(runner.keyspace(), runner.database(), words[i], object);
    ASSIGN_OR_RETURN(const std::string_view bytes, text.Read({}, &buffer));
    if (i == 3) first = bytes;
    const size_t size = std::max(first.size(), bytes.size());
    for (std::string* const bits : {&first, &others, &repeated}) bits->resize(size);
    for (size_t at = 0; i > 3 && at < bytes.size(); ++at) {
      repeated[at] = static_cast<char>(repeated[at] | ((first[at] | others[at]) & bytes[at]));
      others[at] = static_cast<char>(others[at] | bytes[at]);
    }
  }
  const auto combine = [&](auto operation) {
    for (size_t at = 0; at < first.size(); ++at) {
      first[at] = static_cast<char>(operation(first[at], others[at], repeated[at]));
    }
  };
  if (IsWord(words[1], "diff")) combine([](char x, char y, char) { return x & ~y; });
  if (IsWord(words[1], "diff1")) combine([](char x, char y, char) { return ~x & y; });
  if (IsWord(words[1], "andor")) combine([](char x, char y, char) { return x & y; });
  if (IsWord(words[1], "one")) combine([](char x, char y, char two) { return (x | y) & ~two; });
  if (first.empty()) return runner.Run({"del", words[2]});
  return runner.Run({"set", words[2], runner.keyspace().Keep(first)});
}

absl::StatusOr<std::vector<std::string_view>> MembersAt(CommandRunner& runner,
                                                        std::string_view key) {
  backend::Keyspace& keyspace = runner.keyspace();
  ASSIGN_OR_RETURN(const backend::Object* object, keyspace.Find(runner.database(), key));
  if (object != nullptr && object->type == ObjectType::kSet) {
    return types::Set(keyspace, runner.database(), key, object).ReadAll();
  }
  ASSIGN_OR_RETURN(object, runner.Find(key, ObjectType::kSortedSet));
  ASSIGN_OR_RETURN(const std::vector<types::Scored> elements,
                   types::SortedSet(keyspace, runner.database(), key, object).Select({}));
  std::vector<std::string_view> members;
  for (const types::Scored& element : elements) members.push_back(keyspace.Keep(element.member));
  return members;
}

// ZUNIONSTORE | ZINTERSTORE target count key... [WEIGHTS weight...] AGGREGATE COUNT
absl::Status TranslateAggregate(CommandRunner& runner, Words words) {
  const Words keys = CountedWords(words, 2, 1);
  if (!HasWordFrom(words, 3 + keys.size(), "count")) return runner.Run(words);
  std::vector<double> weights(keys.size(), 1);
  for (size_t i = 3 + keys.size(); i + keys.size() < words.size(); ++i) {
    if (!IsWord(words[i], "weights")) continue;
    for (double& weight : weights) {
      if (!absl::SimpleAtod(AbslView(words[++i]), &weight)) return SyntaxFailure();
    }
  }

  struct Sum {
    double score = 0;
    size_t sources = 0;
  };

  std::map<std::string, Sum, std::less<>> sums;
  for (size_t i = 0; i < keys.size(); ++i) {
    ASSIGN_OR_RETURN(const std::vector<std::string_view> members, MembersAt(runner, keys[i]));
    for (const std::string_view member : members) {
      Sum& sum = sums[std::string(member)];
      sum.score = std::isnan(sum.score + weights[i]) ? 0 : sum.score + weights[i];
      ++sum.sources;
    }
  }
  std::vector<std::string_view> added = {"zadd", words[1]};
  for (const auto& [member, sum] : sums) {
    if (sum.sources < keys.size() && IsWord(words[0], "zinterstore")) continue;
    added.push_back(runner.keyspace().Keep(resp::DoubleToText(sum.score)));
    added.push_back(runner.keyspace().Keep(member));
  }
  RETURN_IF_ERROR(runner.Run({"del", words[1]}));
  return added.size() == 2 ? absl::OkStatus() : runner.Run(added);
}

struct Translation {
  std::string_view name;
  size_t words_min;
  absl::Status (*run)(CommandRunner& runner, Words words);
};

constexpr Translation kTranslations[] = {
    {"set", 3, TranslateSet},
    {"bitop", 4, TranslateBitOp},
    {"delex", 2, TranslateDelete},
    {"delifeq", 2, TranslateDelete},
    {"expire", 3, RunAtRealTime},
    {"hexpire", 2, RefuseRelativeExpiry},
    {"hgetex", 2, TranslateFields},
    {"hpexpire", 2, RefuseRelativeExpiry},
    {"hpexpireat", 2, TranslateFields},
    {"hsetex", 2, TranslateFields},
    {"msetex", 2, TranslateMSetEx},
    {"pexpire", 3, RunAtRealTime},
    {"psetex", 4, RunAtRealTime},
    {"restore", 4, TranslateRestore},
    {"restore-asking", 4, TranslateRestore},
    {"setex", 4, RunAtRealTime},
    {"xackdel", 3, TranslateXAckDel},
    {"xadd", 3, TranslateXAddOrXTrim},
    {"xcfgset", 2, ChangeNothing},  // Its settings only serve XADD IDMP, which is reported.
    {"xclaim", 6, TranslateXClaim},
    {"xdelex", 3, TranslateXDelEx},
    {"xgroup", 2, RunAtRealTime},
    {"xidmprecord", 2, TranslateXIdmpRecord},
    {"xnack", 7, TranslateXNack},
    {"xtrim", 3, TranslateXAddOrXTrim},
    {"zinterstore", 3, TranslateAggregate},
    {"zrangestore", 5, TranslateRange},
    {"zremrangebylex", 4, TranslateRange},
    {"zunionstore", 3, TranslateAggregate},
};

uint64_t DatabaseIn(std::string_view word) {
  return static_cast<uint64_t>(resp::ParseInteger(word).value_or(0));
}

// For commands whose keys the gateway's table doesn't describe well enough. Empty for the others.
std::vector<KeyRole> SpecialRolesOf(Words words, uint64_t database) {
  const KeyRole removed{
      .database = database, .key = words[1], .is_read = false, .is_removed = true};
  const KeyRole moved{.database = database, .key = words[1], .is_removed = true};
  if (IsOneOf(words[0], {"delex", "delifeq", "getdel"})) return {removed};
  if (words.size() == 2) return {};
  if (IsWord(words[0], "set")) {
    return {{.database = database, .key = words[1], .is_read = HasWordFrom(words, 3, "keepttl")}};
  }
  if (IsOneOf(words[0], {"rename", "renamenx"})) {
    return {moved, {.database = database, .key = words[2], .is_read = false}};
  }
  if (IsWord(words[0], "move")) {
    return {moved, {.database = DatabaseIn(words[2]), .key = words[1], .is_read = false}};
  }
  std::vector<KeyRole> roles;
  if (IsWord(words[0], "copy")) {
    roles = {{.database = database, .key = words[1], .is_written = false},
             {.database = database, .key = words[2], .is_read = false}};
    for (size_t i = 3; i + 1 < words.size(); ++i) {
      if (IsWord(words[i], "db")) roles[1].database = DatabaseIn(words[i + 1]);
    }
  } else if (IsWord(words[0], "msetex")) {
    const Words pairs = CountedWords(words, 1, 2);
    const bool keeps_expiry = HasWordFrom(words, 2 + pairs.size(), "keepttl");
    for (size_t i = 0; i < pairs.size(); i += 2) {
      roles.push_back({.database = database, .key = pairs[i], .is_read = keeps_expiry});
    }
  }
  return roles;
}

}  // namespace

absl::Status RunTranslated(CommandRunner& runner, Words words) {
  for (const Translation& translation : kTranslations) {
    if (!IsWord(words[0], translation.name)) continue;
    return words.size() < translation.words_min ? SyntaxFailure() : translation.run(runner, words);
  }
  const command::Command* const known = CommandOf(words);
  const bool may_run = known != nullptr && known->name != "migrate" &&
                       ((known->flags & command::kWrite) != 0 || known->name == "pfcount");
  if (may_run) return runner.Run(words);
  return UnimplementedError("the command {}", command::Uppered(Printable(words[0].substr(0, 40))));
}

std::vector<KeyRole> KeyRolesOf(Words words, uint64_t database) {
  if (words.size() < 2) return {};
  std::vector<KeyRole> roles = SpecialRolesOf(words, database);
  if (!roles.empty()) return roles;
  const command::Command* const known = CommandOf(words);
  if (known == nullptr) return {{.database = database, .key = words[1]}};
  if (!command::HasArity(*known, words.size())) return {};
  for (const command::FoundKey& key : command::FindKeys(*known, words)) {
    roles.push_back({.database = database,
                     .key = words[key.place],
                     .is_read = (key.flags & (command::kOw | command::kRm)) == 0,
                     .is_written = (key.flags & command::kRo) == 0,
                     .is_removed = (key.flags & command::kRm) != 0});
  }
  return roles;
}

}  // namespace nokv::backup
