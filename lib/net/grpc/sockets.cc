#include "lib/net/grpc/sockets.h"

#include "lib/net/tls/host_lookup.h"

#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstring>
#include <linux/tcp.h>
#include <memory>
#include <netdb.h>
#include <netinet/in.h>
#include <set>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>

namespace nokv::net {
namespace {

// A connection ends if its peer acknowledges nothing for this time, as on gRPC's own sockets.
constexpr int kUnacknowledgedMillisMax = 60'000;
constexpr size_t kIpsOfNameMax = 16;

struct SocketAddress {
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }

  sockaddr_in& v4() { return *reinterpret_cast<sockaddr_in*>(&storage); }

  sockaddr_in6& v6() { return *reinterpret_cast<sockaddr_in6*>(&storage); }

  bool is_v6() const { return storage.ss_family == AF_INET6; }

  in_port_t& port() { return is_v6() ? v6().sin6_port : v4().sin_port; }

  bool IsWildcard() {
    return is_v6() ? IN6_IS_ADDR_UNSPECIFIED(&v6().sin6_addr) : v4().sin_addr.s_addr == INADDR_ANY;
  }

  std::string Ip() {
    char host[NI_MAXHOST] = {};
    getnameinfo(get(), size, host, sizeof(host), nullptr, 0, NI_NUMERICHOST);
    return host;
  }

  std::string Text() {
    return is_v6() ? fmt::format("[{}]:{}", Ip(), ntohs(port()))
                   : fmt::format("{}:{}", Ip(), ntohs(port()));
  }

  sockaddr_storage storage = {};
  socklen_t size = sizeof(storage);
};

void SetSocketOption(const Descriptor& socket, int level, int name, int value) {
  setsockopt(socket.number(), level, name, &value, sizeof(value));
}

SocketAddress WildcardOf(sa_family_t family, in_port_t port) {
  SocketAddress address;
  address.storage.ss_family = family;
  address.size = address.is_v6() ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  address.port() = port;
  return address;
}

// Adds a socket to `listeners`. Returns 0 or the system's error. Connections inherit the options.
int AddListener(SocketAddress address, Listeners& listeners) {
  if (listeners.port != 0) address.port() = htons(listeners.port);
  Descriptor listener(
      socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!listener.is_open()) return errno;
  SetSocketOption(listener, SOL_SOCKET, SO_REUSEADDR, 1);
  SetSocketOption(listener, IPPROTO_TCP, TCP_NODELAY, 1);
  SetSocketOption(listener, IPPROTO_TCP, TCP_USER_TIMEOUT, kUnacknowledgedMillisMax);
  if (address.is_v6()) SetSocketOption(listener, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (bind(listener.number(), address.get(), address.size) != 0 ||
      listen(listener.number(), INT_MAX) != 0 ||  // The system shortens the backlog to its limit.
      getsockname(listener.number(), address.get(), &address.size) != 0) {
    return errno;
  }
  listeners.port = ntohs(address.port());
  listeners.sockets.push_back(std::move(listener));
  return 0;
}

int AddWildcardListener(in_port_t port, Listeners& listeners) {
  const int error = AddListener(WildcardOf(AF_INET6, port), listeners);
  if (error == 0 || error == EADDRINUSE) return error;
  return AddListener(WildcardOf(AF_INET, port), listeners);
}

absl::Status SocketFailure(int error) {
  return UnavailableError("{}", std::generic_category().message(error));
}

absl::StatusOr<std::vector<SocketAddress>> SocketAddressesOf(const HostPort& name, int flags) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* first = nullptr;
  if (const int error = tls::GetAddressInfo(name.host, name.port, hints, &first)) {
    const bool is_unknown = error == EAI_NONAME || error == EAI_NODATA;
    return absl::Status(is_unknown ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
                        gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, freeaddrinfo);
  std::vector<SocketAddress> addresses;
  std::set<std::string> seen;
  for (const addrinfo* next = first; next != nullptr; next = next->ai_next) {
    SocketAddress one{.size = next->ai_addrlen};
    std::memcpy(&one.storage, next->ai_addr, next->ai_addrlen);
    if (seen.insert(one.Text()).second) addresses.push_back(one);
  }
  return addresses;
}

}  // namespace

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  const Descriptor old(std::exchange(number_, other.Release()));
  return *this;
}

Descriptor::~Descriptor() {
  if (is_open()) close(number_);
}

std::optional<HostPort> SplitHostPort(std::string_view address) {
  if (address.starts_with("dns:///")) address.remove_prefix(std::strlen("dns:///"));
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  std::string_view host = address.substr(0, colon);
  const std::string_view port = address.substr(colon + 1);
  if (port.empty() || port.find_first_not_of("0123456789") != std::string_view::npos) {
    return std::nullopt;
  }
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.find_first_of(":/") != std::string_view::npos) {
    return std::nullopt;
  }
  return HostPort{.host = std::string(host), .port = std::string(port)};
}

bool IsIpAddress(const std::string& host) {
  return SocketAddressesOf({.host = host, .port = "0"}, AI_NUMERICHOST).ok();
}

absl::StatusOr<std::vector<std::string>> LookUpIps(const std::string& host) {
  const HostPort name{.host = host, .port = "0"};
  ASSIGN_OR_RETURN(std::vector<SocketAddress> addresses, SocketAddressesOf(name, /*flags=*/0));
  std::vector<std::string> ips;
  for (SocketAddress& address : addresses) {
    if (ips.size() < kIpsOfNameMax) ips.push_back(address.Ip());
  }
  return ips;
}

absl::StatusOr<Descriptor> BeginToConnect(const HostPort& server) {
  ASSIGN_OR_RETURN(std::vector<SocketAddress> addresses, SocketAddressesOf(server, AI_NUMERICHOST));
  SocketAddress& address = addresses.front();
  Descriptor caller(
      socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!caller.is_open()) return SocketFailure(errno);
  // Otherwise the closed socket would keep servers from listening on its port for a minute.
  SetSocketOption(caller, SOL_SOCKET, SO_REUSEADDR, 1);
  if (connect(caller.number(), address.get(), address.size) != 0 && errno != EINPROGRESS) {
    return SocketFailure(errno);
  }
  return caller;
}

absl::Status OutcomeOfConnect(const Descriptor& socket) {
  int error = 0;
  socklen_t size = sizeof(error);
  getsockopt(socket.number(), SOL_SOCKET, SO_ERROR, &error, &size);
  return error == 0 ? absl::OkStatus() : SocketFailure(error);
}

// A name may have addresses that this machine lacks, such as ::1 without IPv6. They are left out.
absl::StatusOr<Listeners> ListenOn(std::string_view address) {
  const std::optional<HostPort> own = SplitHostPort(address);
  if (!own) return AlreadyExistsError("cannot listen on {}: it is not HOST:PORT", address);
  absl::StatusOr<std::vector<SocketAddress>> resolved = SocketAddressesOf(*own, /*flags=*/0);
  if (!resolved.ok()) {
    return AlreadyExistsError("cannot listen on {}: {}", address,
                              StdView(resolved.status().message()));
  }
  Listeners listeners;
  int error = 0;
  for (SocketAddress& one : *resolved) {
    error =
        one.IsWildcard() ? AddWildcardListener(one.port(), listeners) : AddListener(one, listeners);
    if (error == EADDRINUSE && one.port() != 0) {
      return AlreadyExistsError("cannot listen on {}: another program uses it", address);
    }
  }
  if (!listeners.sockets.empty()) return listeners;
  return AlreadyExistsError("cannot listen on {}: {}", address,
                            error == EADDRNOTAVAIL ? "the address does not belong to this machine"
                                                   : std::generic_category().message(error));
}

std::string PeerOf(const Descriptor& socket) {
  SocketAddress peer;
  if (getpeername(socket.number(), peer.get(), &peer.size) != 0) return "an unknown address";
  return peer.Text();
}

std::optional<uint64_t> WrittenBytesOf(const Descriptor& socket) {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(socket.number(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      size < offsetof(tcp_info, tcpi_bytes_retrans) + sizeof(info.tcpi_bytes_retrans)) {
    return std::nullopt;
  }
  return info.tcpi_bytes_sent - info.tcpi_bytes_retrans + info.tcpi_notsent_bytes;
}

void SetCorked(const Descriptor& socket, bool is_corked) {
  SetSocketOption(socket, IPPROTO_TCP, TCP_CORK, is_corked ? 1 : 0);
}

}  // namespace nokv::net
