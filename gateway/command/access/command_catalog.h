// Shows the command table to the rules of ACL: the categories of a command, and the keys and
// channels of a call.
//
// Thread-safety: the catalog is constant; the functions are pure.
#pragma once

#include "gateway/acl/catalog.h"
#include "gateway/acl/selector.h"
#include "gateway/command/command.h"

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

// Its first places are those of AllCommands(). The commands that only Redis has follow, so that
// rules such as `-shutdown` are valid.
const acl::Catalog& CommandCatalog();

// Returns the command's categories in the same order as Redis, each with its '@'.
std::vector<std::string_view> CategoriesOf(const Command& command);

// Finds every key that the handler may use. The result refers to `words` and to `keys`.
acl::Request RequestOf(const Command& command, std::span<const std::string_view> words,
                       int database, std::vector<acl::KeyUse>& keys);

}  // namespace nokv::command
