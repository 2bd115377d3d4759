// Finds out what is behind an address, with a plain socket. gRPC says only "failed to connect".
//
// Thread-safety: safe. The function blocks for at most its timeout.
#pragma once

#include "cmd/nokv/doctor/facts.h"

#include <absl/time/time.h>

#include <string>

namespace nokv::doctor {

struct ProbeResult {
  Reach reach = Reach::kAnswers;
  std::string detail = {};
};

// Connects to HOST:PORT, and sends the greeting of HTTP/2. The results are
//   kAnswers        if the server speaks HTTP/2, as PD and the stores do in each TLS mode,
//   kNeedsTls       if it sends an alert of TLS or closes the connection, as a server does that
//                   speaks only TLS,
//   kOtherProgram   if it sends anything else,
// or the reason why there is no answer.
ProbeResult ProbePort(const std::string& address, absl::Duration timeout);

}  // namespace nokv::doctor
