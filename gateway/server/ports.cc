#include "gateway/server/ports.h"

#include "lib/net/socket/listener.h"

#include <cerrno>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <utility>

namespace nokv::server {

absl::StatusOr<uint16_t> Ports::Listen(command::Endpoint endpoint, const net::Address& address,
                                       std::string_view flag) {
  if (!poller_.is_open()) poller_ = net::Descriptor(epoll_create1(EPOLL_CLOEXEC));
  if (!poller_.is_open()) return ErrnoStatus(errno, "cannot create", "an epoll instance");
  const auto in_use = [flag](uint16_t number) {
    return InvalidArgumentError("this gateway uses port {} already; give {} another one", number,
                                flag);
  };
  if (endpoints_.contains(address.port)) return in_use(address.port);
  ASSIGN_OR_RETURN(net::Descriptor socket, net::ListenOnFirst(address, flag));
  const uint16_t port = net::LocalAddressOf(socket.number()).port;
  if (!endpoints_.emplace(port, endpoint).second) return in_use(port);  // The system chose it.
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.fd = socket.number();
  if (epoll_ctl(poller(), EPOLL_CTL_ADD, socket.number(), &event) != 0) {
    return ErrnoStatus(errno, "cannot poll", ToText(address));
  }
  sockets_.push_back(std::move(socket));
  return port;
}

int Ports::Accept() {
  epoll_event event{};
  if (sockets_.size() == 1) {
    event.data.fd = sockets_[0].number();
  } else if (epoll_wait(poller(), &event, 1, 0) != 1) {
    errno = EAGAIN;
    return -1;
  }
  return accept4(event.data.fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

command::Endpoint Ports::EndpointOf(uint16_t port) const {
  const auto found = endpoints_.find(port);
  return found == endpoints_.end() ? command::Endpoint::kSentinel : found->second;
}

}  // namespace nokv::server
