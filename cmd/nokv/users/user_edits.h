// The decisions of `nokv user` and `nokv auth`: changes of permissions, and advice about them.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::cli {

// Sentences that tell the operator of a consequence that may come as a surprise.
using Notes = std::vector<std::string>;

// InvalidArgument if a user with this name could not authenticate.
absl::Status CheckNewUserName(std::string_view name);

// Merges the rights into the user's grant for the same prefix. Grants stay sorted by prefix.
void AddGrant(users::User& user, const users::Grant& grant);

// Takes the rights from the user's grant for exactly this prefix.
void RemoveGrant(users::User& user, const users::Grant& grant);

// Returns "read", "write" or "readwrite".
std::string_view RightsText(const users::Grant& grant);

// Returns a text such as `read "app:"` or `readwrite all keys`.
std::string GrantText(const users::Grant& grant, bool hex);

// Names all that still gives `user` some of the revoked rights.
Notes NotesAfterRevoke(const users::User& user, const users::Grant& revoked, bool hex);

// Returns the names of the enabled administrators.
std::vector<std::string> AdministratorsOf(const users::UserSet& all);

// True if an enabled administrator has a password. The others need a certificate.
bool HasAdministratorWithPassword(const users::UserSet& all);

}  // namespace nokv::cli
