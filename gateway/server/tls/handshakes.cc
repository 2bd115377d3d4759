#include "gateway/server/tls/handshakes.h"

#include "lib/auth/authn/guard.h"
#include "lib/net/socket/socket.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::server {
namespace {

constexpr uint64_t kHandshakeWakerId = 0;
constexpr int kHandshakeTickMs = 100;
constexpr size_t kAddedSocketsMax = 64;
constexpr size_t kHandshakeBytesMax = 64 << 10;  // Enough for a long chain of certificates.

constexpr std::string_view kPlainTextRefusal =
    "-ERR NoKV: this server requires TLS, but the client has sent plain text; connect with "
    "rediss:// or redis-cli --tls, and give the client the certificate of the CA\r\n";

std::string WithoutPort(const std::string& address) {
  return std::string(net::SplitAddress(address).host);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Handshakes>> Handshakes::Start(const ServerOptions& options,
                                                              Clock& clock,
                                                              std::function<void()> wake) {
  std::unique_ptr<Handshakes> made(new Handshakes(options, clock, std::move(wake)));
  made->poller_ = epoll_create1(EPOLL_CLOEXEC);
  if (made->poller_ < 0) return ErrnoStatus(errno, "cannot create", "an epoll instance");
  made->waker_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (made->waker_ < 0) return ErrnoStatus(errno, "cannot create", "an eventfd");
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = kHandshakeWakerId;
  if (epoll_ctl(made->poller_, EPOLL_CTL_ADD, made->waker_, &event) != 0) {
    return ErrnoStatus(errno, "cannot poll", "an eventfd");
  }
  made->thread_ = std::thread([handshakes = made.get()] { handshakes->Run(); });
  return made;
}

Handshakes::Handshakes(const ServerOptions& options, Clock& clock, std::function<void()> wake)
    : options_(options), clock_(clock), wake_(std::move(wake)) {}

Handshakes::~Handshakes() {
  if (thread_.joinable()) {
    is_stopping_.store(true);
    WakeThread();
    thread_.join();
  }
  for (const auto& [id, connection] : unfinished_) close(connection.socket);
  for (const int socket : added_) close(socket);
  for (const Arrival& arrival : arrivals_) close(arrival.socket);
  if (poller_ >= 0) close(poller_);
  if (waker_ >= 0) close(waker_);
}

void Handshakes::WakeThread() const {
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = write(waker_, &one, sizeof(one));
}

void Handshakes::Add(int socket) {
  {
    MutexLock lock(mutex_);
    added_.push_back(socket);
  }
  WakeThread();
}

bool Handshakes::is_full() const {
  MutexLock lock(mutex_);
  return added_.size() >= kAddedSocketsMax;
}

std::vector<Arrival> Handshakes::TakeArrivals() {
  MutexLock lock(mutex_);
  return std::exchange(arrivals_, {});
}

// Each pass serves all ready connections before it begins new ones. So in a rush of clients, those
// that answer are done before they are the oldest.
void Handshakes::Run() {
  std::vector<epoll_event> events(options_.handshakes_max + 1);
  while (!is_stopping_.load()) {
    const int count = epoll_wait(poller_, events.data(), static_cast<int>(events.size()),
                                 unfinished_.empty() ? -1 : kHandshakeTickMs);
    const uint64_t polled_nanos = clock_.MonotonicNanos();
    for (int i = 0; i < count && !is_stopping_.load(); ++i) {
      Advance(events[static_cast<size_t>(i)].data.u64);
    }
    while (!unfinished_.empty() && unfinished_.begin()->second.deadline_nanos <= polled_nanos) {
      GiveUp(unfinished_.begin()->first,
             fmt::format("its TLS handshake took more than {} ms", options_.handshake_ms_max));
    }
    BeginAdded();
  }
}

void Handshakes::BeginAdded() {
  uint64_t count = 0;
  if (read(waker_, &count, sizeof(count)) <= 0) return;
  std::vector<int> added;
  {
    MutexLock lock(mutex_);
    added.swap(added_);
  }
  if (added.size() >= kAddedSocketsMax) wake_();
  for (const int socket : added) Begin(socket);
}

void Handshakes::Begin(int socket) {
  if (unfinished_.size() >= options_.handshakes_max && !by_host_.empty()) {
    // If hosts have equally many, the one with the oldest connection gives way.
    const auto most =
        std::max_element(by_host_.begin(), by_host_.end(), [](const auto& a, const auto& b) {
          return std::pair(a.second.size(), *b.second.begin()) <
                 std::pair(b.second.size(), *a.second.begin());
        });
    GiveUp(*most->second.begin(), "too many TLS handshakes are unfinished");
  }
  const int one = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
  const uint64_t id = next_id_++;
  Unfinished& connection = unfinished_[id];
  connection.socket = socket;
  connection.address = ToText(net::PeerAddressOf(socket));
  connection.deadline_nanos = clock_.MonotonicNanos() + options_.handshake_ms_max * 1'000'000;
  by_host_[WithoutPort(connection.address)].insert(id);
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT | EPOLLET;
  event.data.u64 = id;
  if (epoll_ctl(poller_, EPOLL_CTL_ADD, socket, &event) != 0) Close(id);
}

// Reads until the socket is empty, because epoll reports it only once. kHandshakeBytesMax bounds
// the loop.
void Handshakes::Advance(uint64_t id) {
  const auto found = unfinished_.find(id);
  if (found == unfinished_.end()) return;
  Unfinished& connection = found->second;
  std::array<char, 16 << 10> room;
  while (connection.received_bytes < kHandshakeBytesMax) {
    if (connection.tls != nullptr && !connection.tls->SendTo(connection.socket)) return Close(id);
    const bool is_new = connection.tls == nullptr && !connection.is_refused;
    const ssize_t count =
        recv(connection.socket, room.data(), is_new ? 1 : room.size(), is_new ? MSG_PEEK : 0);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) return;
    if (count <= 0 && connection.tls != nullptr) {
      return GiveUp(id,
                    "it closed the connection during the TLS handshake; it may not trust the "
                    "certificate of this server");
    }
    if (count <= 0) return Close(id);  // A probe of the port is not worth a line in the log.
    const std::string_view received(room.data(), static_cast<size_t>(count));
    connection.received_bytes += received.size();
    if (connection.is_refused) continue;
    if (!(is_new ? Inspect(id, connection, room[0]) : Continue(id, connection, received))) return;
  }
  GiveUp(id, fmt::format("its TLS handshake has more than {} bytes", kHandshakeBytesMax));
}

bool Handshakes::Inspect(uint64_t id, Unfinished& connection, char first_byte) {
  const tls::Certificates& certificates = *options_.guard->certificates;
  if (tls::BeginsHandshake(first_byte)) {
    const tls::Certificates* const for_clients = options_.guard->redis_certificates.get();
    auto stream =
        tls::Stream::OfServer(*certificates.Current(), tls::kNodeProtocol,
                              for_clients == nullptr ? nullptr : for_clients->Current().get());
    if (stream.ok()) {
      connection.tls = std::make_unique<TlsFilter>(*std::move(stream));
    } else {
      Refuse(connection, StdView(stream.status().message()));
    }
    return true;
  }
  if (certificates.accepts_plain_text()) {
    PassOn(id, {});
    return false;
  }
  send(connection.socket, kPlainTextRefusal.data(), kPlainTextRefusal.size(), MSG_NOSIGNAL);
  Refuse(connection, "plain text on a port that requires TLS");
  return true;
}

bool Handshakes::Continue(uint64_t id, Unfinished& connection, std::string_view received) {
  const absl::StatusOr<std::string_view> input = connection.tls->Decrypt(received);
  if (!input.ok()) {
    connection.tls->End(connection.socket);
    connection.tls.reset();
    Refuse(connection, StdView(input.status().message()));
    return true;
  }
  if (!connection.tls->stream().is_established()) return true;
  connection.tls->SendTo(connection.socket);  // The event loop sends the rest, or notices an error.
  PassOn(id, *input);
  return false;
}

void Handshakes::Refuse(Unfinished& connection, std::string_view reason) {
  options_.guard->audit.Refused("anonymous", connection.address, reason);
  connection.is_refused = true;
  shutdown(connection.socket, SHUT_WR);
}

// If plain text is accepted, a silent connection may be that of a pool. It becomes a plain client.
void Handshakes::GiveUp(uint64_t id, std::string_view reason) {
  const Unfinished& connection = unfinished_.at(id);
  if (connection.is_refused) return Close(id);
  if (connection.tls == nullptr && options_.guard->certificates->accepts_plain_text()) {
    return PassOn(id, {});
  }
  options_.guard->audit.Refused("anonymous", connection.address, reason);
  Close(id);
}

void Handshakes::PassOn(uint64_t id, std::string_view input) {
  Unfinished connection = Remove(id);
  {
    MutexLock lock(mutex_);
    arrivals_.push_back({.socket = connection.socket,
                         .tls = std::move(connection.tls),
                         .input = std::string(input)});
  }
  wake_();
}

void Handshakes::Close(uint64_t id) { close(Remove(id).socket); }

Handshakes::Unfinished Handshakes::Remove(uint64_t id) {
  Unfinished connection = std::move(unfinished_.at(id));
  unfinished_.erase(id);
  const auto host = by_host_.find(WithoutPort(connection.address));
  host->second.erase(id);
  if (host->second.empty()) by_host_.erase(host);
  epoll_ctl(poller_, EPOLL_CTL_DEL, connection.socket, nullptr);
  return connection;
}

}  // namespace nokv::server
