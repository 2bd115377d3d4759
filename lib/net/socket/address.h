// Parses and prints HOST:PORT. Names are not resolved here.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::net {

struct Address {
  std::string host;  // Without brackets.
  uint16_t port = 0;
};

struct AddressParts {
  std::string_view host;  // Without brackets.
  std::optional<std::string_view> port = {};
  bool has_brackets = false;
};

// Splits HOST[:PORT], and checks nothing. The parts point into `text`.
AddressParts SplitAddress(std::string_view text);

// Accepts 0 to 65535.
std::optional<uint16_t> ParsePort(std::string_view text);

// HOST is a name (which may end with a dot), an IPv4 address, or an IPv6 address in brackets. PORT
// is 1 to 65535. InvalidArgument has only the reason, for example "there is no port".
absl::StatusOr<Address> ParseAddress(std::string_view text);

// Like ParseAddress(), but the error names the flag and its value.
absl::StatusOr<Address> ParseAddressFlag(std::string_view flag, std::string_view text);

// Also accepts ":PORT" for 0.0.0.0, port 0, and any host with or without brackets.
absl::StatusOr<Address> ParseListenAddress(std::string_view text);

// Rewrites a listen address for ParseAddress(): ":1" becomes "0.0.0.0:1". Other text stays.
std::string ExpandListenAddress(const std::string& text);

// Splits at commas, and keeps empty elements.
std::vector<std::string> SplitAddressList(std::string_view list);

// The error names the flag and the first address that ParseAddress() refuses.
absl::Status CheckAddressList(std::string_view flag, std::string_view list);

std::string ToText(const Address& address);

inline bool IsIpv6(std::string_view host) { return host.find(':') != std::string_view::npos; }

// Returns the 4 or 16 bytes of an IP address, and none for a name.
std::string IpBytesOf(std::string_view host);

// True for 0.0.0.0 and ::. A server can listen there, but no client can connect to it.
bool IsWildcard(const Address& address);

// False for all names, also for "localhost".
bool IsLoopbackIp(std::string_view host);

}  // namespace nokv::net
