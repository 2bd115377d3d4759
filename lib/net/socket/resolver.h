// Looks up names with the C library, and converts between its addresses and ours.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/socket/address.h"

#include <absl/time/time.h>

#include <sys/socket.h>

namespace nokv::net {

struct SocketAddress {
  // Fails for a name, so it never blocks.
  static absl::StatusOr<SocketAddress> Of(const Address& ip);

  Address ToAddress() const;

  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }

  sockaddr_storage storage = {};
  socklen_t size = sizeof(storage);
};

// Also true for the C library's other forms, such as 127.1 and fe80::1%eth0.
bool IsIpAddress(const std::string& host);

using IpAddresses = std::vector<std::string>;

// Blocks. Returns 1 to 16 addresses. NotFound if the name doesn't exist, and Unavailable if nobody
// could tell.
absl::StatusOr<IpAddresses> LookUpIps(const std::string& host);

// The system's lookup can't be cancelled. So a name gets a thread, which may outlive this call.
absl::StatusOr<IpAddresses> LookUpIpsWithin(const std::string& host, absl::Duration timeout);

// The host name, with '?' for each byte that is not printable ASCII. "localhost" if it has none.
std::string NameOfThisMachine();

// Takes a number, or a name in /etc/services.
std::optional<uint16_t> LookUpPort(const std::string& service);

}  // namespace nokv::net
