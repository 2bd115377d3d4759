// The callers that each gRPC method admits. docs/operate/security.md shows the table to users.
//
// Thread-safety: the table is constant.
#pragma once

#include "lib/auth/users/caller.h"

#include <optional>
#include <string_view>

namespace nokv::net {

struct AccessRule {
  std::string_view method;  // "nokv.pd.v1.Pd/Tso"
  users::Access access;
};

std::optional<users::Access> AccessOf(std::string_view method);

}  // namespace nokv::net
