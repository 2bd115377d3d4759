#include "ops/import/follow/source_address.h"

#include "lib/net/socket/address.h"

#include <charconv>

namespace nokv::backup {
namespace {

absl::Status BadUrl(std::string_view cause) {
  return InvalidArgumentError("the address of the source {}\nwrite it as {}", cause,
                              "redis://[[USER]:PASSWORD@]HOST[:PORT]");
}

template <typename Number>
bool ParseAll(std::string_view text, int base, Number* number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number, base);
  return error == std::errc() && end == text.data() + text.size();
}

absl::StatusOr<std::string> DecodePercents(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<uint8_t>(text[i]);
    if (byte == '%') {
      if (i + 2 >= text.size() || !ParseAll(text.substr(i + 1, 2), 16, &byte)) {
        return BadUrl("has a % without two hex digits; %25 stands for a percent sign");
      }
      i += 2;
    }
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

absl::Status ParseHostAndPort(std::string_view text, SourceAddress* address) {
  const net::AddressParts parts = net::SplitAddress(text);
  if (parts.port) address->port = net::ParsePort(*parts.port).value_or(0);
  if (address->port == 0) return BadUrl("has an invalid port");
  if (net::IsIpv6(parts.host) && !parts.has_brackets) {
    return BadUrl("has an invalid host; an IPv6 address needs brackets");
  }
  if (parts.host.empty()) return BadUrl("has no host");
  address->host = parts.host;
  return absl::OkStatus();
}

}  // namespace

std::string SourceAddress::Name() const { return net::ToText({host, port}); }

absl::StatusOr<SourceAddress> ParseSourceAddress(std::string_view url) {
  SourceAddress address;
  address.uses_tls = url.starts_with("rediss://") || url.starts_with("valkeys://");
  if (!address.uses_tls && !url.starts_with("redis://") && !url.starts_with("valkey://")) {
    return BadUrl("doesn't begin with redis:// or rediss://");
  }
  url.remove_prefix(url.find("//") + 2);
  if (const size_t at = url.rfind('@'); at != std::string_view::npos) {
    std::string_view password = url.substr(0, at);
    if (const size_t colon = password.find(':'); colon != std::string_view::npos) {
      ASSIGN_OR_RETURN(address.user, DecodePercents(password.substr(0, colon)));
      password.remove_prefix(colon + 1);
    }
    if (!password.empty()) {
      ASSIGN_OR_RETURN(address.password, DecodePercents(password));
    }
    url.remove_prefix(at + 1);
  }
  const size_t end = url.find_first_of("/?");
  if (end != std::string_view::npos && url.substr(end) != "/") {
    return BadUrl("names a database or an option, but the import copies all databases");
  }
  RETURN_IF_ERROR(ParseHostAndPort(url.substr(0, end), &address));
  return address;
}

}  // namespace nokv::backup
