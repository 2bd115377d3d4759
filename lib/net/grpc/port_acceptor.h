// Accepts the connections of a port, and bounds those that have not finished their handshake.
//
//   accepted ─► arrival ─► first message complete ─► gRPC
//                                                     └─ TLS: watched until the handshake has ended
//
// The first message is a TLS record, or HTTP/2's preface and its first frame. gRPC doesn't tell
// when a handshake has ended. But a server writes nothing between its answer to the first record
// and that end, so the acceptor watches the number of bytes that were written to the socket.
//
// Both stages have a limit. Above it, the oldest connection is dropped. gRPC's connections have a
// limit too. Above it, new ones are closed.
//
// Thread-safety: none. The acceptor has a thread of its own, which calls `hand_over`.
#pragma once

#include "lib/net/grpc/connection_limit.h"
#include "lib/net/socket/socket.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

struct pollfd;

namespace nokv::net {

inline constexpr absl::Duration kHandshakeTimeMax = absl::Seconds(10);

enum class Opening : uint8_t { kIncomplete, kTls, kPlain, kForeign };

// Judges the first bytes of a connection.
Opening OpeningOf(std::string_view bytes);

class PortAcceptor {
 public:
  // Takes the socket and the bytes that were read from it. For TLS it must answer them before it
  // returns, and end the connection after kHandshakeTimeMax. Otherwise only that time is bounded.
  using HandOver = std::function<void(Opening, Descriptor socket, const std::string& bytes)>;

  // Without TLS, a TLS record is handed over as plain text. gRPC's answer shows the client why it
  // fails.
  PortAcceptor(std::vector<Descriptor> listeners, bool has_tls, HandOver hand_over);
  ~PortAcceptor();  // Closes the listeners and the arrivals.

 private:
  struct Arrival {
    Descriptor socket;
    uint64_t since_nanos = 0;
    std::string bytes = {};
  };

  struct Handshake {
    Descriptor socket;  // A duplicate, because gRPC may close its own at any time.
    uint64_t since_nanos = 0;
    uint64_t written_bytes = 0;
    std::string peer = {};
  };

  void Run();
  std::vector<pollfd> Wait();
  bool HasRoom() const;
  void Accept(const Descriptor& listener);
  void Read(Arrival& arrival);
  bool HasRoomInGrpc();
  void Pass(Opening opening, Descriptor socket, const std::string& bytes);
  void BeginHandshake(Arrival& arrival);
  void DropOldestHandshake();
  void Sweep();

  const std::vector<Descriptor> listeners_;
  const bool has_tls_;
  const HandOver hand_over_;
  const size_t arrivals_max_;
  const size_t handshakes_max_;

  // Only the thread uses these. The oldest come first.
  std::deque<Arrival> arrivals_;
  std::deque<Handshake> handshakes_;
  ConnectionLimit connections_{SystemClock()};
  uint64_t paused_until_nanos_ = 0;
  uint64_t swept_nanos_ = 0;

  std::atomic<bool> is_stopping_ = false;
  std::thread thread_;  // Last, because it uses the others.
};

}  // namespace nokv::net
