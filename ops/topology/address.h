// Parses the HOST:PORT addresses of a topology file.
//
// HOST is a name (which may end with a dot), an IPv4 address, or an IPv6 address in brackets. PORT
// is 1 to 65535. Names are not resolved here, because only the machine that connects can do that.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::config {

struct Address {
  std::string host;  // Without brackets.
  uint16_t port = 0;
};

// Returns InvalidArgument with only the reason, for example "there is no port". The caller adds the
// context.
absl::StatusOr<Address> ParseAddress(std::string_view text);

// Checks the value of a flag that takes addresses with commas between them. The message names the
// flag and the first bad address.
absl::Status CheckAddressList(std::string_view flag, std::string_view list);

// True if the host is a wildcard (0.0.0.0 or ::). A server can listen on it, but no client can
// connect to it.
bool IsWildcard(const Address& address);

}  // namespace nokv::config
