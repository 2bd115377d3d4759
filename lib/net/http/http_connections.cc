#include "lib/net/http/http_connections.h"

#include "lib/net/socket/resolver.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr int kLookMillis = 1000;  // How often idle connections are checked.
constexpr absl::Duration kIdleTimeMax = absl::Minutes(5);  // Maximum time between two requests.
// Maximum time without progress within a request or response, and for a whole TLS handshake.
constexpr absl::Duration kStuckTimeMax = absl::Seconds(10);
constexpr absl::Duration kNoDescriptorPause = absl::Milliseconds(100);
// A connection that has got an answer counts as this much younger when one must be closed. So a
// burst of silent connections doesn't end a client between its handshake and its request.
constexpr uint64_t kAnsweredBonusNanos = 2'000'000'000;

bool WouldBlock() { return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR; }

}  // namespace

HttpConnections::HttpConnections(int listener, Clock& clock, const users::Guard* guard,
                                 OnRequest on_request)
    : clock_(clock),
      guard_(guard),
      on_request_(std::move(on_request)),
      listener_(listener),
      wake_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {}

HttpConnections::~HttpConnections() {
  while (!connections_.empty()) Close(connections_.begin()->first);
  close(listener_);
  close(wake_);
}

void HttpConnections::Run() {
  std::vector<pollfd> polled;
  std::vector<uint64_t> ids;
  while (true) {
    {
      MutexLock lock(mutex_);
      if (is_stopping_) return;
    }
    polled = {{.fd = wake_, .events = POLLIN, .revents = 0},
              {.fd = listener_, .events = POLLIN, .revents = 0}};
    ids.clear();
    for (const auto& [id, connection] : connections_) {
      const short events = !connection.output.empty() ? POLLOUT
                           : connection.is_waiting    ? 0
                                                      : POLLIN;
      polled.push_back({.fd = connection.socket, .events = events, .revents = 0});
      ids.push_back(id);
    }
    // poll() fails at once if it gets more descriptors than the process's limit allows.
    if (poll(polled.data(), polled.size(), kLookMillis) < 0 && errno != EINTR) {
      clock_.SleepFor(kNoDescriptorPause);
    }
    TakeResponses();
    for (size_t i = 0; i < ids.size(); ++i) Serve(ids[i], polled[i + 2].revents);
    if (polled[1].revents != 0) Accept();
  }
}

void HttpConnections::Stop() {
  MutexLock lock(mutex_);
  is_stopping_ = true;
  eventfd_write(wake_, 1);
}

void HttpConnections::Respond(uint64_t id, std::string text) {
  MutexLock lock(mutex_);
  responses_.emplace_back(id, std::move(text));
  eventfd_write(wake_, 1);
}

void HttpConnections::TakeResponses() {
  eventfd_t ignored = 0;
  eventfd_read(wake_, &ignored);
  std::vector<std::pair<uint64_t, std::string>> responses;
  {
    MutexLock lock(mutex_);
    responses.swap(responses_);
  }
  for (const auto& [id, text] : responses) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    found->second.is_waiting = false;
    AddOutput(found->second, text);
    found->second.moved_nanos = clock_.MonotonicNanos();
  }
}

void HttpConnections::AddOutput(Connection& connection, std::string_view text) {
  if (connection.tls == nullptr) {
    connection.output += text;
    return;
  }
  if (!connection.tls->Send(text, connection.output).ok()) connection.is_last = true;
  if (connection.is_last) connection.tls->Close(connection.output);
}

void HttpConnections::RefuseInput(Connection& connection, std::string_view reason) {
  connection.is_last = true;
  AddOutput(connection, ToText({.method = "GET", .path = {}, .keeps_open = false},
                               {.status = 400, .body = fmt::format("{}\n", reason)}));
}

void HttpConnections::Serve(uint64_t id, int events) {
  Connection& connection = connections_.at(id);
  bool goes_on = HasTimeLeft(connection) && (events & (POLLERR | POLLNVAL)) == 0;
  if (goes_on && !connection.output.empty()) {
    goes_on = Send(id, connection);
  } else if (goes_on && events != 0) {
    // While a request waits for its response, no events are polled for its connection. So an event
    // here means that the client has disconnected.
    goes_on = !connection.is_waiting && Receive(id, connection);
  }
  if (!goes_on) Close(id);
}

bool HttpConnections::HasTimeLeft(const Connection& connection) const {
  if (connection.is_waiting) return true;
  const bool is_idle = connection.input.empty() && connection.output.empty() &&
                       !connection.is_last && !connection.is_in_handshake();
  const uint64_t passed = clock_.MonotonicNanos() - connection.moved_nanos;
  return absl::Nanoseconds(passed) < (is_idle ? kIdleTimeMax : kStuckTimeMax);
}

bool HttpConnections::Receive(uint64_t id, Connection& connection) {
  char bytes[4096];
  const ssize_t size = recv(connection.socket, bytes, sizeof(bytes), 0);
  if (size <= 0) return size < 0 && WouldBlock();
  // Read the remaining bytes and drop them. If the socket was closed with unread bytes, the last
  // response could be lost.
  if (connection.is_last) return true;
  if (!connection.is_in_handshake()) connection.moved_nanos = clock_.MonotonicNanos();
  const std::string_view received(bytes, static_cast<size_t>(size));
  if (!std::exchange(connection.has_received, true) && tls::BeginsHandshake(received.front())) {
    if (guard_ == nullptr || guard_->certificates == nullptr) {
      RefuseInput(connection, "this port has no TLS; use http://");
      return true;
    }
    auto stream = tls::Stream::OfServer(*guard_->certificates->Current());
    if (!stream.ok()) return false;
    connection.tls = *std::move(stream);
  }
  if (connection.tls != nullptr) return Decrypt(id, connection, received);
  connection.input += received;
  return HandleInput(id, connection);
}

bool HttpConnections::Decrypt(uint64_t id, Connection& connection, std::string_view received) {
  const bool was_in_handshake = connection.is_in_handshake();
  const absl::Status status =
      connection.tls->Receive(received, connection.input, connection.output);
  if (!status.ok()) {
    if (was_in_handshake) {
      guard_->audit.Refused("anonymous", connection.address, StdView(status.message()));
    }
    connection.is_last = true;
    return !connection.output.empty();  // It tells the client the reason.
  }
  if (!connection.is_in_handshake()) connection.moved_nanos = clock_.MonotonicNanos();
  return HandleInput(id, connection);
}

bool HttpConnections::HandleInput(uint64_t id, Connection& connection) {
  const absl::StatusOr<std::optional<HttpRequest>> request = TakeRequest(connection.input);
  if (!request.ok()) {
    RefuseInput(connection, StdView(request.status().message()));
    return true;
  }
  const bool has_tls = connection.tls != nullptr;
  if (!request->has_value()) return !has_tls || !connection.tls->has_peer_closed();
  connection.is_last = !(*request)->keeps_open;
  connection.is_waiting = true;
  on_request_(id, **request,
              {.address = connection.address,
               .has_tls = has_tls,
               .certificate = has_tls ? connection.tls->peer() : std::nullopt});
  return true;
}

bool HttpConnections::Send(uint64_t id, Connection& connection) {
  const ssize_t size =
      send(connection.socket, connection.output.data(), connection.output.size(), MSG_NOSIGNAL);
  if (size < 0) return WouldBlock();
  if (!connection.is_in_handshake()) connection.moved_nanos = clock_.MonotonicNanos();
  connection.has_sent = true;
  connection.output.erase(0, static_cast<size_t>(size));
  // The end of a handshake may be sent while the first request waits.
  if (!connection.output.empty() || connection.is_waiting) return true;
  if (connection.is_last) return shutdown(connection.socket, SHUT_WR) == 0;
  return HandleInput(id, connection);  // The next request may already be in the input.
}

void HttpConnections::Accept() {
  const auto rank = [](const Connection& connection) {
    return std::pair(connection.is_waiting,
                     connection.moved_nanos + (connection.has_sent ? kAnsweredBonusNanos : 0));
  };
  const auto idle_for_longest = std::min_element(
      connections_.begin(), connections_.end(),
      [&rank](const auto& a, const auto& b) { return rank(a.second) < rank(b.second); });
  net::SocketAddress client;
  const int socket = accept4(listener_, client.get(), &client.size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  const bool lacks_descriptors =
      socket == -1 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM);
  const bool is_full = connections_.size() >= kHttpConnectionsMax;
  if ((lacks_descriptors || is_full) && idle_for_longest != connections_.end()) {
    Close(idle_for_longest->first);
  } else if (lacks_descriptors) {
    // Meanwhile the client waits in the backlog of the socket.
    clock_.SleepFor(kNoDescriptorPause);
  }
  if (socket == -1) return;
  connections_[++last_id_] = {.socket = socket,
                              .address = ToText(client.ToAddress()),
                              .moved_nanos = clock_.MonotonicNanos()};
}

void HttpConnections::Close(uint64_t id) {
  close(connections_.at(id).socket);
  connections_.erase(id);
}

}  // namespace nokv::daemon
