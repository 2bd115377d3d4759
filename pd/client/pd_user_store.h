// The users of a cluster, as PD has them.
//
// Each result of Read() and Write() is published in the directory before the call returns, and
// never an older version after a newer one. A daemon calls Read() every second, on a thread of its
// own. That is cheap, because PD sends only changes.
//
// A PD that is too old to know users has none. If PD refuses to tell the users, the directory gets
// UserSet::Closed(). After other failures it keeps the last set. If PD has lost its users, the
// directory keeps those that it has, or else gets UserSet::Closed().
//
// Thread-safety: safe. Calls block, so the thread that runs the callbacks of `pd` must make none.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"
#include "lib/auth/users/user_store.h"
#include "pd/client/pd_client.h"

#include <memory>

namespace nokv::pd {

// `pd` and `directory` must outlive the result.
std::unique_ptr<users::UserStore> NewPdUserStore(PdClient& pd, users::Directory& directory);

}  // namespace nokv::pd
