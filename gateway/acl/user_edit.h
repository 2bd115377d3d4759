// Applies the words of ACL SETUSER to a user.
//
// Thread-safety: pure functions, apart from the function that hashes.
#pragma once

#include "engine/base/status.h"
#include "gateway/acl/catalog.h"
#include "lib/auth/authn/passwords.h"
#include "lib/auth/users/user.h"

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>

namespace nokv::acl {

inline constexpr std::string_view kDefaultUser = "default";

// Returns the user `default` as it is until it is stored: it needs no password and may do anything.
users::User ImplicitDefaultUser();

// Each of these words can cost a slow hash.
inline constexpr size_t kPasswordWordsMax = 32;

using HashFunction = std::function<absl::StatusOr<users::PasswordHash>(
    const users::Passwords&, const users::PasswordDigest&)>;

// A user without a salt gets one with its first password. InvalidArgument has the text of Redis's
// error, but quotes no word that may be a password.
absl::StatusOr<users::User> EditUser(const Catalog& catalog, users::User user,
                                     std::span<const std::string> words, const HashFunction& hash);

// Returns two lower-case digits for each byte.
std::string ToHex(std::span<const uint8_t> bytes);

}  // namespace nokv::acl
