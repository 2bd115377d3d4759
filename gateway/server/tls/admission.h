// Decides whether a new connection becomes a client, and with which certificate.
//
// Thread-safety: none.
#pragma once

#include "gateway/clients/session.h"
#include "gateway/server/options.h"
#include "gateway/server/tls/handshakes.h"

#include <string_view>

namespace nokv::server {

inline constexpr std::string_view kUnprotectedRefusal =
    "-DENIED NoKV: this server has no password yet, so it serves only its own machine; run `nokv "
    "auth enable`, or start it with --requirepass-file or --insecure\r\n";

// True if ServerOptions::needs_password_for_others keeps the client at HOST:PORT out.
bool IsKeptOut(const ServerOptions& options, std::string_view address, const Arrival& arrival);

// Sends an error reply if the socket takes it at once. The caller then closes the socket.
void SendRefusal(Arrival& arrival, std::string_view reply);

// Notes in the session which certificate the client has shown.
void NoteCertificate(const ServerOptions& options, const Arrival& arrival,
                     command::Session& session);

}  // namespace nokv::server
