// Tells a client which other stores lead the keys of its calls.
//
// Thread-safety: safe.
#pragma once

#include "lib/auth/users/caller.h"
#include "percolator/client/client.h"
#include "proto/txn.pb.h"

#include <cstdint>

namespace nokv::txn {

// Uses only the cached routes of `client`. A hint names no key that the caller may not use.
void AddLeaderHints(client::Client& client, uint64_t own_store_id, const users::Caller& caller,
                    const v1::MultiplexRequest& request, v1::MultiplexResponse& response);

}  // namespace nokv::txn
