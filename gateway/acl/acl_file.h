// Reads users from an ACL file of Redis or Valkey, or from the output of `redis-cli ACL LIST`.
//
// Thread-safety: pure functions, apart from the function that hashes.
#pragma once

#include "gateway/acl/user_edit.h"

#include <string_view>
#include <vector>

namespace nokv::acl {

// Each user has only what its line says. InvalidArgument names the first bad line.
absl::StatusOr<std::vector<users::User>> ParseAclFile(const Catalog& catalog, std::string_view text,
                                                      const HashFunction& hash);

}  // namespace nokv::acl
