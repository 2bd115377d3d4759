// All that a user may do in Redis: its rules, and the selectors that follow from its grants.
//
// Thread-safety: a constant value.
#pragma once

#include "gateway/acl/catalog.h"
#include "gateway/acl/rules.h"
#include "gateway/acl/selector.h"
#include "lib/auth/users/user.h"

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

namespace nokv::acl {

class Permissions {
 public:
  // Rules that can't be decoded allow nothing. `catalog` must outlive the result.
  Permissions(const Catalog& catalog, const users::User& user);

  // Returns nothing if the request is allowed.
  std::optional<Denial> Check(const Request& request) const;

  // True if a selector allows the request and may read any key. SORT with patterns needs that.
  bool MayReadAllKeys(const Request& request) const;

  // True if a selector allows the request that is not one of a grant.
  bool AllowsWithoutGrants(const Request& request) const;

  // True if a subscription may go on. As in Redis, only the channel matters.
  bool KeepsSubscription(std::string_view name, bool is_pattern) const;

  bool allows_everything() const;

  std::string_view payload_flag() const { return rules_.payload_flag; }

  // The first one has the rules outside of parentheses. Those of the grants are last.
  std::span<const Selector> selectors() const { return rules_.selectors; }

 private:
  Rules rules_;
  size_t subscribing_selectors_ = 0;  // The channels of the remaining one are only for PUBLISH.
};

}  // namespace nokv::acl
