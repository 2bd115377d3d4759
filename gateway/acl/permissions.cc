#include "gateway/acl/permissions.h"

#include "gateway/acl/grant_selectors.h"

#include <algorithm>
#include <utility>

namespace nokv::acl {

Permissions::Permissions(const Catalog& catalog, const users::User& user) : rules_(catalog) {
  absl::StatusOr<Rules> decoded = DecodeRules(catalog, user.redis_rules);
  if (decoded.ok()) rules_ = *std::move(decoded);
  GrantSelectors granted = SelectorsOfGrants(catalog, user);
  if (granted.general) rules_.selectors.push_back(*std::move(granted.general));
  subscribing_selectors_ = rules_.selectors.size();
  if (granted.writing) rules_.selectors.push_back(*std::move(granted.writing));
}

std::optional<Denial> Permissions::Check(const Request& request) const {
  Denial reported;
  for (const Selector& selector : rules_.selectors) {
    const std::optional<Denial> denial = selector.Check(request);
    if (!denial) return std::nullopt;
    reported = std::max(reported, *denial);
  }
  return reported;
}

bool Permissions::MayReadAllKeys(const Request& request) const {
  return std::any_of(rules_.selectors.begin(), rules_.selectors.end(), [&](const Selector& one) {
    return one.reads_all_keys() && !one.Check(request);
  });
}

bool Permissions::AllowsWithoutGrants(const Request& request) const {
  return std::any_of(rules_.selectors.begin(), rules_.selectors.end(),
                     [&](const Selector& one) { return !one.is_granted() && !one.Check(request); });
}

bool Permissions::KeepsSubscription(std::string_view name, bool is_pattern) const {
  const std::span<const Selector> subscribing = selectors().first(subscribing_selectors_);
  return std::any_of(subscribing.begin(), subscribing.end(),
                     [&](const Selector& one) { return one.AllowsChannel(name, is_pattern); });
}

bool Permissions::allows_everything() const {
  return std::any_of(rules_.selectors.begin(), rules_.selectors.end(),
                     [](const Selector& one) { return one.allows_everything(); });
}

}  // namespace nokv::acl
