#include "lib/net/socket/socket.h"

#include "lib/net/socket/resolver.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <system_error>
#include <unistd.h>

namespace nokv::net {
namespace {

absl::StatusOr<Descriptor> ConnectSocket(const Address& ip, int type) {
  ASSIGN_OR_RETURN(SocketAddress address, SocketAddress::Of(ip));
  Descriptor caller(socket(address.storage.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!caller.is_open()) return SocketFailure(errno);
  // Otherwise the closed socket would keep servers from listening on its port for a minute.
  SetSocketOption(caller.number(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (connect(caller.number(), address.get(), address.size) != 0 && errno != EINPROGRESS) {
    return SocketFailure(errno);
  }
  return caller;
}

// Omits the zone of an IPv6 address, which means nothing to other machines.
Address EndOf(int socket, int (*get_name)(int, sockaddr*, socklen_t*)) {
  SocketAddress end;
  if (get_name(socket, end.get(), &end.size) != 0) return {.host = "?"};
  const Address address = end.ToAddress();
  return {.host = address.host.substr(0, address.host.find('%')), .port = address.port};
}

}  // namespace

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  const Descriptor old(std::exchange(number_, other.Release()));
  return *this;
}

Descriptor::~Descriptor() {
  if (is_open()) close(number_);
}

absl::Status SocketFailure(int error) {
  return UnavailableError("{}", std::generic_category().message(error));
}

absl::StatusOr<Descriptor> BeginToConnect(const Address& ip) {
  return ConnectSocket(ip, SOCK_STREAM);
}

absl::Status OutcomeOfConnect(int socket) {
  int error = 0;
  socklen_t size = sizeof(error);
  if (getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  return error == 0 ? absl::OkStatus() : SocketFailure(error);
}

Address LocalAddressOf(int socket) { return EndOf(socket, getsockname); }

Address PeerAddressOf(int socket) { return EndOf(socket, getpeername); }

absl::StatusOr<std::string> OwnIpTowards(const Address& ip) {
  ASSIGN_OR_RETURN(const Descriptor socket, ConnectSocket(ip, SOCK_DGRAM));
  return LocalAddressOf(socket.number()).host;
}

void SetSocketOption(int socket, int level, int name, int value) {
  setsockopt(socket, level, name, &value, sizeof(value));
}

void AbandonAfter(int socket, int seconds) {
  SetSocketOption(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, seconds * 1000);
}

// Replaces the kernel's defaults: the first probe after two hours, then nine probes 75 s apart.
void KeepAlive(int socket, int idle_seconds) {
  constexpr int kProbes = 3;
  SetSocketOption(socket, SOL_SOCKET, SO_KEEPALIVE, idle_seconds > 0 ? 1 : 0);
  if (idle_seconds <= 0) return;
  SetSocketOption(socket, IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
  SetSocketOption(socket, IPPROTO_TCP, TCP_KEEPINTVL, std::max(idle_seconds / kProbes, 1));
  SetSocketOption(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbes);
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
  SetSocketOption(socket.number(), IPPROTO_TCP, TCP_CORK, is_corked ? 1 : 0);
}

}  // namespace nokv::net
