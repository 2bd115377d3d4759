// A *selector* allows some commands on some keys, channels and databases. A user has one or more,
// and may run a command if a single selector allows all of it.
//
// Thread-safety: a value.
#pragma once

#include "engine/base/status.h"
#include "gateway/acl/catalog.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::acl {

using Rights = uint8_t;
inline constexpr Rights kRead = 1;
inline constexpr Rights kWrite = 2;
inline constexpr Rights kReadAndWrite = kRead | kWrite;

using Databases = uint32_t;  // A bit for each number.
inline constexpr Databases kAllDatabases = UINT32_MAX;

// Returns 0 for a number that is far beyond the existing ones.
constexpr Databases DatabaseBit(int64_t number) {
  return number >= 0 && number < 31 ? Databases{1} << number : 0;
}

struct KeyUse {
  size_t word = 0;    // The key's index among the words.
  Rights rights = 0;  // If this is 0, as for EXISTS, either right will do.
};

// A call of a command.
struct Request {
  size_t command = 0;  // Its place in the catalog.
  std::span<const std::string_view> words = {};
  std::span<const KeyUse> keys = {};
  size_t channels = 0;  // The number of channels. They follow the command's name.
  bool has_channel_patterns = false;
  Databases databases = 0;
};

// If several selectors refuse a request, the later reason is reported.
enum class Reason : uint8_t { kCommand, kDatabase, kKey, kChannel, kPassword };

struct Denial {
  Reason reason = Reason::kCommand;
  size_t word = 0;  // The index of the key or channel.

  auto operator<=>(const Denial&) const = default;
};

// Glob patterns with rights, in the order in which they were added.
class Patterns {
 public:
  struct Pattern {
    std::string glob;
    Rights rights = 0;
    bool is_prefix = false;  // The glob is plain text with one '*' at its end.
  };

  // Adds the rights to those that the same glob already has.
  void Add(std::string_view glob, Rights rights);

  // True if one pattern matches the text and has all of the rights.
  bool Match(std::string_view text, Rights rights) const;

  // True if this very glob has all of the rights.
  bool Has(std::string_view glob, Rights rights) const;

  // True if `glob` begins like a glob here that ends with '*'. It then matches nothing else.
  bool Covers(std::string_view glob) const;

  const std::vector<Pattern>& list() const { return list_; }

 private:
  std::vector<Pattern> list_;
  std::map<std::string, size_t, std::less<>> places_;  // In `list_`, by glob.
};

class Selector {
 public:
  // The selector allows nothing. `catalog` must outlive it.
  explicit Selector(const Catalog& catalog) : catalog_(&catalog) {}

  // Applies a rule for commands, keys, channels or databases. InvalidArgument has Redis's text, and
  // does not quote the rule.
  absl::Status Apply(std::string_view rule);

  // These two accept any bytes, unlike rules.
  void AddKeys(std::string_view glob, Rights rights) { keys_.Add(glob, rights); }

  void AddChannels(std::string_view glob);

  // Call this after stored rules that an older program may have derived (rules.h).
  void WithholdNewerCommands() { withheld_ = CommandsBeyondOlderOnes(); }

  // Marks a selector that follows from the prefixes of grants.
  void MarkAsGranted() { is_granted_ = true; }

  bool is_granted() const { return is_granted_; }

  std::optional<Denial> Check(const Request& request) const;

  // As in Redis, a subscription to a pattern needs a rule with the same pattern. A grant allows all
  // patterns that begin with its prefix.
  bool AllowsChannel(std::string_view name, bool is_pattern) const;

  bool reads_all_keys() const { return has_all_keys_ || keys_.Has("*", kRead); }

  bool allows_everything() const;

  // These are the texts of ACL GETUSER.
  std::string DescribeCommands() const;
  std::string DescribeKeys() const;
  std::string DescribeChannels() const;
  std::string DescribeDatabases() const;  // Empty if all are allowed.

  // Returns the text of ACL LIST.
  std::string Describe() const;

  // Returns rules that make an equal selector, with spaces between them.
  std::string Encode() const;

 private:
  absl::Status ApplyKeys(std::string_view rule);
  absl::Status ApplyChannels(std::string_view glob);
  absl::Status ApplyDatabases(std::string_view numbers);
  absl::Status ApplyCommands(std::string_view name, bool allows);
  absl::Status AllowFirstArgument(std::string_view name, std::string_view argument);
  void Change(const CommandSet& commands, bool allows);
  CommandSet CommandsBeyondOlderOnes() const;
  void AppendFirstArguments(size_t place, std::string& text) const;
  bool AllowsCommand(const Request& request) const;
  std::string DescribeWith(std::string keys, std::string_view commands) const;

  const Catalog* catalog_;
  CommandSet commands_;
  CommandSet withheld_;  // These are in `commands_`, but not allowed.
  // The rules for commands since +@all or -@all, in lower case, with each name once.
  std::vector<std::string> command_rules_;
  bool allows_new_commands_ = false;  // The rules begin with +@all.
  // A command that `commands_` lacks is still allowed with one of these first arguments.
  std::map<size_t, std::vector<std::string>> first_arguments_;
  bool is_granted_ = false;
  bool has_all_keys_ = false;
  bool has_all_channels_ = false;
  Databases databases_ = kAllDatabases;
  Patterns keys_;
  Patterns channels_;
};

// The bytes that separate rules. No pattern has them.
inline constexpr std::string_view kSpaces{" \t\n\v\f\r\0", 7};

std::vector<std::string_view> SplitAtSpaces(std::string_view text);

// Appends a word, with a space before it unless it is the first.
void AppendWord(std::string_view word, std::string& text);

}  // namespace nokv::acl
