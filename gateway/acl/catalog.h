// The commands and categories that rules can name. A command's *place* is its index here.
//
// Thread-safety: a constant value.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::acl {

inline constexpr size_t kCommandsMax = 512;

using CommandSet = std::bitset<kCommandsMax>;  // By place.

// The order is that of ACL CAT.
inline constexpr std::array<std::string_view, 21> kCategories = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

// Returns the index in kCategories. Ignores case.
std::optional<size_t> FindCategory(std::string_view name);

// True for a command or an @category of Redis 8, Valkey 9 or a module that the catalog may lack.
// `name` is in lower case. Other unknown names are errors, because a misspelt denial denies
// nothing.
bool IsForeignName(std::string_view name);

struct CatalogEntry {
  std::string_view name;  // In lower case; "client|id" for a subcommand, which follows its command.
  std::vector<std::string_view> categories = {};
  bool is_always_allowed = false;  // Rules don't apply to AUTH, for example.
  bool is_in_redis = true;         // Only these commands decide how rules are described.
  // For a command that is newer than Redis 7.0: older ones that together can do as much.
  std::vector<std::string_view> equivalents = {};
};

class Catalog {
 public:
  // The texts of the entries must outlive the catalog.
  explicit Catalog(std::span<const CatalogEntry> entries);

  // Finds "get" or "client|id". Ignores case.
  std::optional<size_t> Find(std::string_view name) const;

  std::string_view NameOf(size_t place) const { return names_[place]; }

  // Returns the command together with its subcommands.
  const CommandSet& FamilyOf(size_t place) const { return families_[place]; }

  // A command's subcommands are in all of its categories.
  const CommandSet& MembersOf(size_t category) const { return members_[category]; }

  // Each command is followed by its subcommands.
  const std::vector<size_t>& alphabetical_places() const { return alphabetical_places_; }

  const CommandSet& all() const { return all_; }

  const CommandSet& always_allowed() const { return always_allowed_; }

  const CommandSet& in_redis() const { return in_redis_; }

  // By place, for the commands that have some.
  const std::map<size_t, CommandSet>& equivalents() const { return equivalents_; }

 private:
  std::vector<std::string_view> names_;
  std::map<std::string_view, size_t> places_;
  std::vector<size_t> alphabetical_places_;
  std::vector<CommandSet> families_;
  std::array<CommandSet, kCategories.size()> members_;
  CommandSet all_;
  CommandSet always_allowed_;
  CommandSet in_redis_;
  std::map<size_t, CommandSet> equivalents_;
};

}  // namespace nokv::acl
