// The failure of a command while a restore or an import has closed the cluster.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <absl/strings/cord.h>

namespace nokv::backend {

inline constexpr char kLoadingMark[] = "nokv/loading";

// Marks `status`, so that the reply begins with LOADING.
inline absl::Status AsLoadingError(absl::Status status) {
  status.SetPayload(kLoadingMark, absl::Cord());
  return status;
}

inline bool IsLoadingError(const absl::Status& status) {
  return status.GetPayload(kLoadingMark).has_value();
}

}  // namespace nokv::backend
