#include "lib/net/socket/address.h"

#include <algorithm>
#include <arpa/inet.h>
#include <charconv>

namespace nokv::net {
namespace {

constexpr size_t kHostBytesMax = 253;  // Maximum length of a name, from RFC 1035.
constexpr size_t kLabelBytesMax = 63;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Accepts underscores. The standard doesn't allow them in host names, but container networks use
// them.
bool IsNameCharacter(char c) {
  return IsDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
}

bool IsLabel(std::string_view label) {
  return !label.empty() && label.size() <= kLabelBytesMax && label.front() != '-' &&
         label.back() != '-' && std::all_of(label.begin(), label.end(), IsNameCharacter);
}

// A final dot marks a fully qualified name and doesn't count as part of it.
bool IsName(std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);
  if (host.size() > kHostBytesMax) return false;
  while (true) {
    const size_t dot = host.find('.');
    if (!IsLabel(host.substr(0, dot))) return false;
    if (dot == std::string_view::npos) return true;
    host.remove_prefix(dot + 1);
  }
}

// True if the text has only digits and dots. Then it is meant as an IPv4 address, not as a name.
bool LooksLikeIpv4(std::string_view host) {
  return std::all_of(host.begin(), host.end(), [](char c) { return IsDigit(c) || c == '.'; });
}

absl::StatusOr<uint16_t> CheckedPort(const AddressParts& parts, uint16_t lowest) {
  if (!parts.port) return InvalidArgumentError("there is no port");
  const std::optional<uint16_t> port = ParsePort(*parts.port);
  if (port && *port >= lowest) return *port;
  return InvalidArgumentError("the port is not from {} to 65535", lowest);
}

absl::Status CheckHost(std::string_view host) {
  if (host.empty()) return InvalidArgumentError("there is no host");
  if (!IpBytesOf(host).empty()) return absl::OkStatus();
  if (LooksLikeIpv4(host)) return InvalidArgumentError("the host is not an IPv4 address");
  if (IsName(host)) return absl::OkStatus();
  return InvalidArgumentError("the host is neither a name nor an address");
}

}  // namespace

AddressParts SplitAddress(std::string_view text) {
  AddressParts parts{.host = text};
  if (const size_t colon = text.rfind(':'); colon != std::string_view::npos && text.back() != ']') {
    parts = {.host = text.substr(0, colon), .port = text.substr(colon + 1)};
  }
  parts.has_brackets = parts.host.starts_with('[') && parts.host.ends_with(']');
  if (parts.has_brackets) parts.host = parts.host.substr(1, parts.host.size() - 2);
  return parts;
}

std::optional<uint16_t> ParsePort(std::string_view text) {
  uint16_t port = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, port);
  if (error != std::errc() || parsed != end) return std::nullopt;
  return port;
}

absl::StatusOr<Address> ParseAddress(std::string_view text) {
  const AddressParts parts = SplitAddress(text);
  ASSIGN_OR_RETURN(const uint16_t port, CheckedPort(parts, /*lowest=*/1));
  if (text.starts_with('[') && IpBytesOf(parts.host).size() != sizeof(in6_addr)) {
    return InvalidArgumentError("the host is not an IPv6 address");
  }
  if (IsIpv6(parts.host) && !parts.has_brackets) {
    return InvalidArgumentError("an IPv6 address stands in brackets");
  }
  RETURN_IF_ERROR(CheckHost(parts.host));
  return Address{.host = std::string(parts.host), .port = port};
}

absl::StatusOr<Address> ParseAddressFlag(std::string_view flag, std::string_view text) {
  absl::StatusOr<Address> address = ParseAddress(text);
  if (address.ok()) return address;
  return InvalidArgumentError("{} {}: {}", flag, text, StdView(address.status().message()));
}

absl::StatusOr<Address> ParseListenAddress(std::string_view text) {
  AddressParts parts = SplitAddress(text);
  ASSIGN_OR_RETURN(const uint16_t port, CheckedPort(parts, /*lowest=*/0));
  if (parts.host.empty()) parts.host = "0.0.0.0";
  RETURN_IF_ERROR(CheckHost(parts.host));
  return Address{.host = std::string(parts.host), .port = port};
}

// A valid address keeps its spelling, because stored addresses are compared as text.
std::string ExpandListenAddress(const std::string& text) {
  const absl::StatusOr<Address> address = ParseListenAddress(text);
  return address.ok() && !ParseAddress(text).ok() ? ToText(*address) : text;
}

std::vector<std::string> SplitAddressList(std::string_view list) {
  std::vector<std::string> addresses;
  while (true) {
    const size_t comma = list.find(',');
    addresses.emplace_back(list.substr(0, comma));
    if (comma == std::string_view::npos) return addresses;
    list.remove_prefix(comma + 1);
  }
}

absl::Status CheckAddressList(std::string_view flag, std::string_view list) {
  for (const std::string& text : SplitAddressList(list)) {
    const absl::Status status = ParseAddress(text).status();
    if (status.ok()) continue;
    const std::string_view why = StdView(status.message());
    if (text == list) return InvalidArgumentError("{} {}: {}", flag, list, why);
    if (text.empty()) return InvalidArgumentError("{} {}: an address is empty", flag, list);
    return InvalidArgumentError("{} {}: \"{}\": {}", flag, list, text, why);
  }
  return absl::OkStatus();
}

std::string ToText(const Address& address) {
  return IsIpv6(address.host) ? fmt::format("[{}]:{}", address.host, address.port)
                              : fmt::format("{}:{}", address.host, address.port);
}

std::string IpBytesOf(std::string_view host) {
  std::string bytes(IsIpv6(host) ? sizeof(in6_addr) : sizeof(in_addr), '\0');
  if (host.find('\0') != std::string_view::npos ||
      inet_pton(IsIpv6(host) ? AF_INET6 : AF_INET, std::string(host).c_str(), bytes.data()) != 1) {
    return {};
  }
  return bytes;
}

bool IsWildcard(const Address& address) {
  const std::string bytes = IpBytesOf(address.host);
  return !bytes.empty() && bytes.find_first_not_of('\0') == std::string::npos;
}

bool IsLoopbackIp(std::string_view host) {
  const std::string bytes = IpBytesOf(host);
  if (bytes.size() == sizeof(in_addr)) return bytes.front() == IN_LOOPBACKNET;
  // A listener on [::] sees the clients of IPv4 with the prefix ::ffff:.
  return bytes == IpBytesOf("::1") || bytes.starts_with(std::string(10, '\0') + "\xff\xff\x7f");
}

}  // namespace nokv::net
