// Turns OpenSSL's error codes into messages with the cause and the next step. Only this folder
// includes it.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/tls/x509.h"

#include <openssl/ssl.h>
#include <string>
#include <string_view>

namespace nokv::tls {

inline constexpr std::string_view kServerWithoutTls =
    "the server does not speak TLS; start it with certificates, or connect without TLS";

// Says why the check of a chain has failed. `whose` is for example "the server's certificate".
std::string WhyInvalid(const X509_STORE_CTX& check, std::string_view whose,
                       const std::string& host);

// Says why the last call for a connection has failed. Clears OpenSSL's errors on this thread.
std::string WhyBroken(const SSL& connection);

}  // namespace nokv::tls
