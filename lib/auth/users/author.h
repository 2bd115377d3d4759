// The values of `Context.author` in kv.proto that belong to no user.
//
// Thread-safety: constants.
#pragma once

#include <cstdint>

namespace nokv::users {

// The author of all blind writes, which any user may repeat. It differs from each user's, so that
// a write with a chosen ID and hash can't pass for the commit of a primary key.
inline constexpr uint64_t kBlindAuthor = 1;

// In a rollback, this stands for the caller. An administrator's 0 would match all authors.
inline constexpr uint64_t kCallerAsAuthor = 2;

}  // namespace nokv::users
