#include "lib/net/grpc/port_acceptor.h"

#include "engine/base/clock.h"
#include "lib/net/grpc/log.h"
#include "lib/net/tls/stream.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <system_error>
#include <utility>

namespace nokv::net {
namespace {

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kFrameHeaderBytes = 9;   // HTTP/2. It begins with the size in three bytes.
constexpr size_t kRecordHeaderBytes = 5;  // TLS. It ends with the size in two bytes.
constexpr size_t kFirstMessageBytesMax = 16 << 10;  // Without the header, in both protocols.

constexpr size_t kArrivalsMax = 1'024;
constexpr size_t kHandshakesMax = 512;
constexpr int kAcceptsPerTurnMax = 64;

// The interval of sweeps, the pause after a failed accept, and the time for which a new connection
// can't be displaced.
constexpr int kAcceptTickMillis = 100;
constexpr uint64_t kAcceptTickNanos = uint64_t{kAcceptTickMillis} * 1'000'000;

size_t BigEndianOf(std::string_view bytes) {
  size_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

// Returns at most `wanted`, and at most this share of the process's descriptors.
size_t ShareOfDescriptors(size_t wanted, size_t divisor) {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
  return std::clamp<size_t>(limit.rlim_cur / divisor, 1, wanted);
}

void WarnOfCrowd(std::string_view peer) {
  Warn("crowd", fmt::format("too many connections have not finished their handshake, so the "
                            "oldest are dropped, such as one from {}",
                            peer));
}

}  // namespace

Opening OpeningOf(std::string_view bytes) {
  if (bytes.empty()) return Opening::kIncomplete;
  const bool is_tls = tls::BeginsHandshake(bytes.front());
  if (!is_tls && !kHttp2Preface.starts_with(bytes.substr(0, kHttp2Preface.size()))) {
    return Opening::kForeign;
  }
  const size_t header_bytes =
      is_tls ? kRecordHeaderBytes : kHttp2Preface.size() + kFrameHeaderBytes;
  if (bytes.size() < header_bytes) return Opening::kIncomplete;
  const size_t size =
      BigEndianOf(is_tls ? bytes.substr(3, 2) : bytes.substr(kHttp2Preface.size(), 3));
  if (size > kFirstMessageBytesMax) return Opening::kForeign;
  if (bytes.size() < header_bytes + size) return Opening::kIncomplete;
  return is_tls ? Opening::kTls : Opening::kPlain;
}

PortAcceptor::PortAcceptor(std::vector<Descriptor> listeners, bool has_tls, HandOver hand_over)
    : listeners_(std::move(listeners)),
      has_tls_(has_tls),
      hand_over_(std::move(hand_over)),
      arrivals_max_(ShareOfDescriptors(kArrivalsMax, 8)),
      handshakes_max_(ShareOfDescriptors(kHandshakesMax, 16)),
      thread_([this] { Run(); }) {}

PortAcceptor::~PortAcceptor() {
  is_stopping_.store(true);
  // This wakes the thread, and refuses further connections.
  for (const Descriptor& listener : listeners_) shutdown(listener.number(), SHUT_RDWR);
  thread_.join();
}

void PortAcceptor::Run() {
  while (true) {
    const std::vector<pollfd> events = Wait();
    if (is_stopping_.load()) return;
    const pollfd* event = events.data() + listeners_.size();
    for (Arrival& arrival : arrivals_) {
      if ((event++)->revents != 0) Read(arrival);
    }
    std::erase_if(arrivals_, [](const Arrival& arrival) { return !arrival.socket.is_open(); });
    Sweep();
    for (size_t i = 0; i < listeners_.size(); ++i) {
      if (events[i].revents != 0) Accept(listeners_[i]);
    }
  }
}

// Returns the events of the listeners, and then those of the arrivals.
std::vector<pollfd> PortAcceptor::Wait() {
  const bool accepts = HasRoom() && SystemClock().MonotonicNanos() >= paused_until_nanos_;
  std::vector<pollfd> events;
  events.reserve(listeners_.size() + arrivals_.size());
  for (const Descriptor& listener : listeners_) {
    events.push_back({.fd = accepts ? listener.number() : -1, .events = POLLIN, .revents = 0});
  }
  for (const Arrival& arrival : arrivals_) {
    events.push_back({.fd = arrival.socket.number(), .events = POLLIN, .revents = 0});
  }
  const bool is_idle =
      accepts && arrivals_.empty() && handshakes_.empty() && !connections_.is_full();
  if (poll(events.data(), events.size(), is_idle ? -1 : kAcceptTickMillis) < 0 && errno != EINTR) {
    SystemClock().SleepFor(absl::Milliseconds(kAcceptTickMillis));
  }
  return events;
}

// Without room, new connections wait in the system's backlog. Otherwise a flood would displace an
// honest client before its first bytes arrive.
bool PortAcceptor::HasRoom() const {
  return arrivals_.size() < arrivals_max_ ||
         SystemClock().MonotonicNanos() >= arrivals_.front().since_nanos + kAcceptTickNanos;
}

void PortAcceptor::Accept(const Descriptor& listener) {
  for (int count = 0; count < kAcceptsPerTurnMax && HasRoom(); ++count) {
    Descriptor socket(accept4(listener.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.is_open()) {
      const int error = errno;
      if (error == EAGAIN || is_stopping_.load()) return;
      if (error == ECONNABORTED || error == EINTR) continue;
      // Descriptors or memory have run out. The listener stays readable, so a retry would spin.
      Warn("accept",
           fmt::format("cannot accept a connection: {}", std::generic_category().message(error)));
      paused_until_nanos_ = SystemClock().MonotonicNanos() + kAcceptTickNanos;
      return;
    }
    Arrival arrival{.socket = std::move(socket), .since_nanos = SystemClock().MonotonicNanos()};
    Read(arrival);
    if (!arrival.socket.is_open()) continue;
    if (arrivals_.size() >= arrivals_max_) {
      WarnOfCrowd(ToText(PeerAddressOf(arrivals_.front().socket.number())));
      arrivals_.pop_front();
    }
    arrivals_.push_back(std::move(arrival));
  }
}

// Leaves the arrival without a socket if the acceptor is done with it.
void PortAcceptor::Read(Arrival& arrival) {
  char buffer[4'096];
  const ssize_t size = recv(arrival.socket.number(), buffer, sizeof(buffer), 0);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size > 0) arrival.bytes.append(buffer, static_cast<size_t>(size));
  const Opening opening = size > 0 ? OpeningOf(arrival.bytes) : Opening::kForeign;
  if (opening == Opening::kIncomplete) return;
  if (opening == Opening::kForeign) {
    arrival.socket = Descriptor();
  } else if (!HasRoomInGrpc()) {
    Warn("full",
         fmt::format("connections use a third of the file descriptors, so new ones are refused, "
                     "such as one from {}. Stop the client that leaks them, or raise `ulimit -n`",
                     ToText(PeerAddressOf(arrival.socket.number()))));
    arrival.socket = Descriptor();
  } else if (opening == Opening::kTls && has_tls_) {
    BeginHandshake(arrival);
  } else {
    Pass(Opening::kPlain, std::move(arrival.socket), arrival.bytes);
  }
}

// The engine may keep half of the descriptors for its tables. The limit can change at any time.
bool PortAcceptor::HasRoomInGrpc() { return connections_.HasRoom(ShareOfDescriptors(SIZE_MAX, 3)); }

void PortAcceptor::Pass(Opening opening, Descriptor socket, const std::string& bytes) {
  connections_.Add(socket);
  hand_over_(opening, std::move(socket), bytes);
}

void PortAcceptor::BeginHandshake(Arrival& arrival) {
  if (handshakes_.size() >= handshakes_max_) DropOldestHandshake();
  Handshake handshake{.socket = std::move(arrival.socket),
                      .since_nanos = SystemClock().MonotonicNanos()};
  handshake.peer = ToText(PeerAddressOf(handshake.socket.number()));
  Descriptor duplicate(fcntl(handshake.socket.number(), F_DUPFD_CLOEXEC, 0));
  if (!duplicate.is_open()) {
    // The last descriptor should serve a client. gRPC's timeout still applies.
    return Pass(Opening::kTls, std::move(handshake.socket), arrival.bytes);
  }
  // The cork keeps a quick client from finishing before the bytes of the answer are counted.
  SetCorked(handshake.socket, true);
  Pass(Opening::kTls, std::move(duplicate), arrival.bytes);
  const std::optional<uint64_t> written_bytes = WrittenBytesOf(handshake.socket);
  SetCorked(handshake.socket, false);
  if (!written_bytes) return;
  handshake.written_bytes = *written_bytes;
  handshakes_.push_back(std::move(handshake));
}

void PortAcceptor::DropOldestHandshake() {
  const Handshake& oldest = handshakes_.front();
  if (WrittenBytesOf(oldest.socket) == oldest.written_bytes) {
    WarnOfCrowd(oldest.peer);
    shutdown(oldest.socket.number(), SHUT_RDWR);  // gRPC notices this, and closes its descriptor.
  }
  handshakes_.pop_front();
}

// Forgets the handshakes that have ended, and drops the arrivals that are too old.
void PortAcceptor::Sweep() {
  const uint64_t now_nanos = SystemClock().MonotonicNanos();
  if (now_nanos < swept_nanos_ + kAcceptTickNanos) return;
  swept_nanos_ = now_nanos;
  if (connections_.is_full()) HasRoomInGrpc();  // The fault must end without a new client.
  const auto is_overdue = [now_nanos](const auto& connection) {
    return absl::Nanoseconds(now_nanos - connection.since_nanos) > kHandshakeTimeMax;
  };
  std::erase_if(arrivals_, is_overdue);
  std::erase_if(handshakes_, [&](const Handshake& handshake) {
    if (WrittenBytesOf(handshake.socket) != handshake.written_bytes) return true;
    pollfd event{.fd = handshake.socket.number(), .events = POLLRDHUP, .revents = 0};
    if (poll(&event, 1, 0) <= 0 && !is_overdue(handshake)) return false;
    Warn("handshake", fmt::format("{} has not finished its TLS handshake", handshake.peer));
    return true;
  });
}

}  // namespace nokv::net
