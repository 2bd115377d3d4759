// Turns the grants of a user into selectors.
//
// The first selector has all granted keys, and the commands that can neither read nor change other
// keys. It may subscribe to the channels with a readable prefix. The second one may publish to the
// channels with a writable prefix. It also has the commands for streams that both read and write,
// although Redis asks only for one of these rights.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/acl/catalog.h"
#include "gateway/acl/selector.h"
#include "lib/auth/users/user.h"

#include <optional>
#include <string_view>

namespace nokv::acl {

// Sentinel clients subscribe to these channels and patterns, and some fail if one is refused.
inline constexpr std::string_view kSentinelChannelRules =
    "&+switch-master &switch-master &[-+]sdown &[-+]odown &+sentinel &+slave &+slave-reconf-done "
    "&+replica-reconf-done";

struct GrantSelectors {
  std::optional<Selector> general = {};  // It allows everything for an administrator.
  std::optional<Selector> writing = {};
};

GrantSelectors SelectorsOfGrants(const Catalog& catalog, const users::User& user);

}  // namespace nokv::acl
