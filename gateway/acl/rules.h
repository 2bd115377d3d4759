// A user's rules for commands, keys and channels, and their text in `users::User::redis_rules`.
//
//   rules    = [sanitize-payload | skip-sanitize-payload] selector ("(" selector ")")*
//   selector = the words of Selector::Encode()
//
// Single spaces separate the words. A parenthesis is a word of its own, because a pattern can end
// with one. The empty text allows nothing.
//
// Rules for commands are stored as they were given. So older programs can read them, unless the
// operator has named something newer. Those programs store rules that they derive from the allowed
// commands, and such a category may now have a member that nobody meant to allow. So after +@all or
// -@all, a category allows HGETDEL only together with its equivalents, HGET and HDEL. Where that
// would change given rules, they begin with `allcommands` or `nocommands`, which derived ones never
// do.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "gateway/acl/catalog.h"
#include "gateway/acl/selector.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::acl {

inline constexpr std::string_view kSanitizes = "sanitize-payload";
inline constexpr std::string_view kSkipsSanitizing = "skip-sanitize-payload";

struct Rules {
  explicit Rules(const Catalog& catalog) : selectors(1, Selector(catalog)) {}

  // One of the two constants above, or empty. It is only shown: RESTORE checks every payload.
  std::string_view payload_flag;
  std::vector<Selector> selectors;  // The first one has the rules outside of parentheses.
};

std::string EncodeRules(const Rules& rules);

// Fails if a newer program has written the text, and it names an unknown command.
absl::StatusOr<Rules> DecodeRules(const Catalog& catalog, std::string_view text);

}  // namespace nokv::acl
