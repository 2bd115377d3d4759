// One lane to one store: connects, sends batches one frame at a time, and reconnects after a
// failure.
//
//             a message            open, hello          welcome
//     idle ─────────────► connecting ─────► greeting ────────────► up
//      ▲                      │                │                   │
//      │   backoff ends       └──── failed, refused, too slow ─────┤
//      └───────────────── backing off ◄────────────────────────────┘
//
// While the lane backs off, it drops messages and reports them instead of queueing them. So a dead
// store costs neither memory nor work. Each frame is sent only once, on one connection.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "raftstore/transport/dependencies.h"
#include "raftstore/transport/handshake.h"
#include "raftstore/transport/lane_queue.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::transport {

enum class LaneState : uint8_t { kIdle, kConnecting, kGreeting, kUp, kBackingOff, kClosed };

std::string_view ToString(LaneState state);

struct LaneStatus {
  StoreId to = 0;
  Lane lane = Lane::kControl;
  LaneState state = LaneState::kIdle;
  uint64_t attempts = 0;
  uint64_t failures = 0;
  uint64_t frames = 0;    // Batches passed to the network.
  uint64_t messages = 0;  // Messages in these batches.
  uint64_t dropped = 0;   // Messages that Send() did not queue.
  size_t waiting_messages = 0;
  uint64_t waiting_bytes = 0;
  std::string last_error = {};
};

// Returns the pause after `failures` consecutive failures. `failures` must be at least 1. The pause
// doubles with each failure, up to `backoff_max`. Half of it is random, so that stores that lost
// their connections at the same time don't reconnect at the same time.
absl::Duration Backoff(uint32_t failures, const TransportOptions& options, Random& random);

class LaneSender final : public std::enable_shared_from_this<LaneSender> {
 public:
  // The first frame gets the sequence number `sequence` + 1.
  struct Route {
    StoreId to = 0;
    Lane lane = Lane::kControl;
    uint64_t sequence = 0;
    uint64_t seed = 0;
  };

  LaneSender(const Identity& self, const Route& route, const TransportOptions& options,
             const Dependencies& dependencies);

  void Send(std::vector<Envelope> envelopes);

  // Fails the connection if a handshake or a send takes too long.
  void Tick();

  // Call when the store has connected to this one, and so is alive. Ends the backoff. If the lane
  // is not backing off, its next failure has none: its connection may be to the store's last
  // process.
  void NoteAlive();

  // Ends the lane permanently. Returns the sequence number of the last frame.
  uint64_t Close();

  LaneStatus status();

 private:
  class Attempt;  // Handles the events of one connection.

  struct Outgoing {
    std::shared_ptr<Connection> connection;
    FrameHeader header;
    std::vector<Envelope> batch;  // Empty if the frame is a hello.
  };

  void Connect(uint64_t attempt);
  void OnAddress(uint64_t attempt, const absl::StatusOr<std::string>& resolved);
  void OnWritable(uint64_t attempt);
  void OnReceived(uint64_t attempt, Pieces pieces);
  void Fail(uint64_t attempt, const absl::Status& why);

  absl::Time Now();
  void BeginAttemptLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<Outgoing> TakeFrameLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsCurrentLocked(uint64_t attempt) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Perform(std::optional<Outgoing> outgoing);
  void Report(std::vector<Undelivered> undelivered);

  const Identity self_;
  const StoreId to_;
  const Lane lane_;
  const TransportOptions options_;
  const Dependencies dependencies_;

  Mutex mutex_;
  Random random_ ABSL_GUARDED_BY(mutex_);
  LaneQueue queue_ ABSL_GUARDED_BY(mutex_);
  LaneState state_ ABSL_GUARDED_BY(mutex_) = LaneState::kIdle;
  uint64_t attempt_ ABSL_GUARDED_BY(mutex_) = 0;  // Events of other attempts are ignored.
  uint64_t sequence_ ABSL_GUARDED_BY(mutex_);     // Of the last frame on any connection.
  std::shared_ptr<Connection> connection_ ABSL_GUARDED_BY(mutex_);
  bool is_writable_ ABSL_GUARDED_BY(mutex_) = false;  // The network can accept a frame.
  absl::Time deadline_ ABSL_GUARDED_BY(mutex_);  // For the handshake, or for the frame being sent.
  absl::Time up_since_ ABSL_GUARDED_BY(mutex_);
  absl::Time refusal_told_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();
  absl::Time retry_at_ ABSL_GUARDED_BY(mutex_);
  uint32_t failures_in_row_ ABSL_GUARDED_BY(mutex_) = 0;
  bool skips_backoff_ ABSL_GUARDED_BY(mutex_) = false;
  std::string known_address_ ABSL_GUARDED_BY(mutex_);
  LaneStatus status_ ABSL_GUARDED_BY(mutex_);  // Only the counters and the last error.
};

}  // namespace nokv::transport
