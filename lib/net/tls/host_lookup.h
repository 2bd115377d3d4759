// Looks up the name of a peer with the C library.
//
// Thread-safety: safe. The function blocks, and can't be cancelled.
#pragma once

#include <string>

struct addrinfo;

namespace nokv::tls {

// Like getaddrinfo(), but appends no search domain to a name that already ends with one. A pod's
// search list includes the domains of its node, which a server outside the cluster must answer.
int GetAddressInfo(const std::string& host, const std::string& port, const addrinfo& hints,
                   addrinfo** found);

}  // namespace nokv::tls
