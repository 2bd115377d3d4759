#include "lib/net/socket/listener.h"

#include "lib/net/socket/resolver.h"

#include <cerrno>
#include <climits>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <system_error>

namespace nokv::net {
namespace {

using SetOptions = void (*)(int socket);

// Connections inherit these options. gRPC sets the same on its own sockets.
void SetGrpcOptions(int socket) {
  SetSocketOption(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  SetSocketOption(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  AbandonAfter(socket, /*seconds=*/60);
}

// This function and the next two return 0 or the errno.
int Bind(const Address& ip, SetOptions set_options, Descriptor& bound) {
  absl::StatusOr<SocketAddress> own = SocketAddress::Of(ip);
  if (!own.ok()) return EADDRNOTAVAIL;
  bound = Descriptor(socket(own->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!bound.is_open()) return errno;
  SetSocketOption(bound.number(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (set_options != nullptr) set_options(bound.number());
  return bind(bound.number(), own->get(), own->size) == 0 ? 0 : errno;
}

int AddListener(const std::string& ip, SetOptions set_options, Listeners& listeners) {
  Descriptor listener;
  if (const int error = Bind({ip, listeners.port}, set_options, listener)) return error;
  if (listen(listener.number(), INT_MAX) != 0) return errno;  // The system limits the backlog.
  listeners.port = LocalAddressOf(listener.number()).port;
  listeners.sockets.push_back(std::move(listener));
  return 0;
}

int AddGrpcListener(const std::string& ip, Listeners& listeners) {
  if (!IsWildcard({.host = ip})) return AddListener(ip, SetGrpcOptions, listeners);
  const int error = AddListener("::", SetGrpcOptions, listeners);
  if (error == 0 || error == EADDRINUSE) return error;
  return AddListener("0.0.0.0", SetGrpcOptions, listeners);
}

std::string AdviceFor(int error, std::string_view flag) {
  switch (error) {
    case EADDRINUSE:
      return fmt::format(
          "another program uses this port; stop it, or choose another {}, also if two flags name "
          "the same port",
          flag);
    case EADDRNOTAVAIL:
    case EAFNOSUPPORT:
      return fmt::format(
          "this machine has no such address; choose an {} that `ip addr` shows, or "
          "127.0.0.1 for clients on this machine only",
          flag);
    case EACCES:
    case EPERM:
      return fmt::format(
          "this user may not use this port; choose a port from 1024 on with {}, or give the "
          "program CAP_NET_BIND_SERVICE",
          flag);
    default:
      return std::generic_category().message(error);
  }
}

}  // namespace

absl::StatusOr<Descriptor> ListenOnFirst(const Address& address, std::string_view flag) {
  const std::string failure = fmt::format("cannot listen on {}", ToText(address));
  const absl::StatusOr<IpAddresses> ips = LookUpIps(address.host);
  if (!ips.ok()) {
    return UnavailableError("{}: {}; check {}", failure, StdView(ips.status().message()), flag);
  }
  Listeners listeners{.port = address.port};
  int error = 0;
  for (const std::string& ip : *ips) {
    error = AddListener(ip, /*set_options=*/nullptr, listeners);
    if (error == 0) return std::move(listeners.sockets.front());
  }
  const std::string text = fmt::format("{}: {}", failure, AdviceFor(error, flag));
  return error == EADDRINUSE ? absl::AlreadyExistsError(text) : absl::UnavailableError(text);
}

// A name may have addresses that this machine lacks, such as ::1 without IPv6. They are left out.
absl::StatusOr<Listeners> ListenOnAll(std::string_view text) {
  const auto failure = [text](absl::string_view why) {
    return AlreadyExistsError("cannot listen on {}: {}", text, StdView(why));
  };
  const absl::StatusOr<Address> address = ParseListenAddress(text);
  if (!address.ok()) return failure(address.status().message());
  const absl::StatusOr<IpAddresses> ips = LookUpIps(address->host);
  if (!ips.ok()) return failure(ips.status().message());
  Listeners listeners{.port = address->port};
  int error = 0;
  for (const std::string& ip : *ips) {
    error = AddGrpcListener(ip, listeners);
    if (error == EADDRINUSE && address->port != 0) return failure(AdviceFor(error, "--addr"));
  }
  if (listeners.sockets.empty()) return failure(AdviceFor(error, "--addr"));
  return listeners;
}

int TryToBind(const Address& ip) {
  Descriptor bound;
  return Bind(ip, /*set_options=*/nullptr, bound);
}

}  // namespace nokv::net
