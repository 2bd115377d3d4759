// Carries out a request of `nokv region recover` before the store opens.
//
// Thread-safety: the caller waits.
#pragma once

#include "cmd/serve/patient_call.h"
#include "engine/db.h"

namespace nokv::serve {

// Waits for PD's decision. Does nothing if the directory has no request.
absl::Status AwaitRecovery(const PatientPd& driver, DB& db);

}  // namespace nokv::serve
