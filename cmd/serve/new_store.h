// Gets the IDs of a store with a new directory from PD.
//
// A directory always belongs to the same cluster and the same store. So both IDs must be known
// before the store is opened.
//
// Thread-safety: the caller waits.
#pragma once

#include "cmd/serve/patient_call.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "engine/db.h"
#include "raftstore/store/runtime/options.h"

namespace nokv::serve {

// Sets the cluster ID in `options`, and the store ID if it is 0. After a crash or an error, a
// further call with the same database gets the same store ID.
absl::Status LearnIds(const PatientPd& driver, DB& db, Random& random,
                      store::StoreOptions& options);

}  // namespace nokv::serve
