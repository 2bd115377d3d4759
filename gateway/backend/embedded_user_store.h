// The users of an embedded database, as rows in it (lib/auth/users/user_store.h).
//
// Writes are synced at every level of durability. The first one raises the format of the Redis data
// to 4, so that older programs, which would ignore the users, refuse the database. On a full
// disk, only changes succeed that add no user and make none larger.
//
// Thread-safety: safe, also beside a backend on the same database.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"
#include "lib/auth/users/user_store.h"

#include <memory>

namespace nokv {
class DB;
}

namespace nokv::backend {

// Reads the users and publishes them in `directory`, now and with each Write(). `db` and
// `directory` must outlive the result. A database may have only one store that writes.
absl::StatusOr<std::unique_ptr<users::UserStore>> OpenEmbeddedUserStore(
    DB& db, users::Directory& directory);

}  // namespace nokv::backend
