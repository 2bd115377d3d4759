#include "gateway/acl/grant_selectors.h"

#include "engine/base/check.h"
#include "gateway/text/words.h"

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::acl {
namespace {

// tests/data/redis_permissions.txt shows the result for each command.
constexpr std::string_view kGeneralRules =
    "&__redis__:invalidate "
    "+@all -@dangerous +client|list +info +keys +restore +role +sentinel +sort +sort_ro "
    "-function -memory +memory|usage -script|debug -script|flush -script|kill "
    "-publish -spublish -xautoclaim -xclaim -xreadgroup";
constexpr std::string_view kWritingRules = "+publish +spublish +xautoclaim +xclaim +xreadgroup";

Selector SelectorOf(const Catalog& catalog, std::string_view rules) {
  Selector selector(catalog);
  for (const std::string_view rule : command::SplitWords(rules)) {
    const absl::Status status = selector.Apply(rule);
    NOKV_CHECK(status.ok());
  }
  return selector;
}

std::string GlobOfPrefix(std::string_view prefix) {
  std::string glob;
  for (const char c : prefix) {
    if (c == '*' || c == '?' || c == '[' || c == '\\') glob += '\\';
    glob += c;
  }
  return glob + '*';
}

// Gives each prefix the rights of the shorter ones too. A command such as INCR needs both rights
// from one pattern.
std::map<std::string_view, Rights> RightsByPrefix(const std::vector<users::Grant>& grants) {
  std::map<std::string_view, Rights> all;
  for (const users::Grant& grant : grants) {
    if (grant.may_read) all[grant.prefix] |= kRead;
    if (grant.may_write) all[grant.prefix] |= kWrite;
  }
  std::vector<std::pair<std::string_view, Rights>> shorter;
  for (auto& [prefix, rights] : all) {
    while (!shorter.empty() && !prefix.starts_with(shorter.back().first)) shorter.pop_back();
    if (!shorter.empty()) rights |= shorter.back().second;
    shorter.emplace_back(prefix, rights);
  }
  return all;
}

// True if the prefix would open channels of the server: keyspace events name the keys of others,
// and `+switch-master` sends clients to another address.
bool ReachesServerChannels(std::string_view prefix) {
  const auto overlaps = [&](std::string_view start) {
    return prefix.starts_with(start) || start.starts_with(prefix);
  };
  return overlaps("__key") || overlaps("__redis__") || overlaps("+");
}

}  // namespace

GrantSelectors SelectorsOfGrants(const Catalog& catalog, const users::User& user) {
  if (user.is_administrator) return {.general = SelectorOf(catalog, "~* &* +@all")};
  if (user.grants.empty()) return {};
  Selector general =
      SelectorOf(catalog, fmt::format("{} {}", kSentinelChannelRules, kGeneralRules));
  general.MarkAsGranted();
  Selector writing = SelectorOf(catalog, kWritingRules);
  writing.MarkAsGranted();
  bool may_write = false;
  for (const auto& [prefix, rights] : RightsByPrefix(user.grants)) {
    const std::string glob = GlobOfPrefix(prefix);
    general.AddKeys(glob, rights);
    if (rights == kReadAndWrite) writing.AddKeys(glob, rights);
    may_write |= (rights & kWrite) != 0;
    if (!prefix.empty() && ReachesServerChannels(prefix)) continue;
    if ((rights & kRead) != 0) general.AddChannels(glob);
    if ((rights & kWrite) != 0) writing.AddChannels(prefix.empty() ? "[^+]*" : glob);
  }
  if (!may_write) return {.general = std::move(general)};
  return {.general = std::move(general), .writing = std::move(writing)};
}

}  // namespace nokv::acl
