// Decides whether a new connection becomes a client, and with which certificate.
//
// Thread-safety: none.
#pragma once

#include "gateway/clients/session.h"
#include "gateway/server/options.h"
#include "gateway/server/tls/handshakes.h"
#include "lib/auth/users/user_set.h"

#include <string_view>

namespace nokv::server {

// True if ServerOptions::needs_password_for_others applies to the client at HOST:PORT.
bool IsOutsider(const ServerOptions& options, std::string_view address, const Arrival& arrival);

// Returns the error reply for an outsider, or an empty text if these users protect the port.
// `known` must be the set with which sessions authenticate. It is null until the users are known.
std::string_view RefusalOfOutsiders(const users::UserSet* known);

// Sends an error reply if the socket takes it at once. The caller then closes the socket.
void SendRefusal(Arrival& arrival, std::string_view reply);

// Notes in the session which certificate the client has shown.
void NoteCertificate(const ServerOptions& options, const Arrival& arrival,
                     command::Session& session);

}  // namespace nokv::server
