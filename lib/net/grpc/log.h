// Redirects gRPC's log lines. By default they go to standard error, between the lines of the
// program, although every failure is also returned as a status.
//
// Thread-safety: set each sink once, before any other use of gRPC. Sinks are called on any thread.
// Warn() is safe.
#pragma once

#include <string_view>

namespace nokv::net {

// Lines about failed TLS handshakes go through Warn() instead.
void SendLogTo(void (*sink)(std::string_view line));

// Without this sink, warnings go to that of SendLogTo(), or nowhere.
void SendWarningsTo(void (*sink)(std::string_view line));

// Reports a problem that an operator should see. Anybody who reaches a port can cause such
// problems, so each topic gets one line in ten seconds, and all topics together get 32.
void Warn(std::string_view topic, std::string_view line);

}  // namespace nokv::net
