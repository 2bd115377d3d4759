// The error for an authentication that finds no room to wait for its hash. Clients must tell it
// from other errors of its code, because only this one is passing. Its first words are part of the
// protocol.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <string_view>

namespace nokv::users {

inline constexpr std::string_view kAuthBusy = "too many sign-ins wait";

inline absl::Status AuthBusyError() {
  return ResourceExhaustedError("{}; try again in a moment", kAuthBusy);
}

}  // namespace nokv::users
