// The identity of a new store, before PD has given the store its ID.
//
// PD gives the same identity the same ID. So the identity must be durable before the store asks, or
// each crash would leave an ID behind. ../README.md has the format of its record.
//
// Thread-safety: none. No store may use the database at the same time.
#pragma once

#include "engine/base/random.h"
#include "engine/base/status.h"

#include <cstdint>

namespace nokv {
class DB;
}

namespace nokv::store {

struct Joining {
  uint64_t identity = 0;
  uint64_t cluster_id = 0;  // Both IDs are 0 while they are not known.
  uint64_t store_id = 0;
};

// Returns what the directory has, also if this is the ident of a store. Otherwise durably stores a
// new identity. Returns the errors of CheckOwner() (ident.h).
absl::StatusOr<Joining> BeginJoining(DB& db, Random& random);

// Durably stores the IDs. Afterwards the store opens with them and with this identity, as a new
// store that PD has not admitted yet. The call may be repeated. InvalidArgument if an ID is 0.
// FailedPrecondition if the directory has another identity or other IDs.
absl::Status FinishJoining(DB& db, const Joining& joined);

}  // namespace nokv::store
