// Memory that the calls of a server wait for. README.md, "Overload", has the rules.
//
// A claim is granted while less than `bytes_max` is in use, and its connection has less than half
// of that. So a claim of any size gets its turn, and the last one may exceed the limit. Connections
// take turns, and the claims of each are granted in order.
//
// Thread-safety: safe. Callbacks run inside Serve() and Tick(), without a lock. They may run
// shortly after their claim has ended, so they must hold their calls weakly.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::net {

// Messages up to this size need no claim: the limits for the number of calls bound their memory.
inline constexpr uint64_t kSmallMessageBytes = 64 << 10;

struct MemoryLimits {
  uint64_t bytes_max = 32 << 20;
  // Measures the memory of the whole process. Null or 0 if that is unknown.
  std::function<uint64_t()> process_bytes = {};
  uint64_t process_bytes_max = UINT64_MAX;  // Above this, only a quarter of `bytes_max` is granted.
};

class MemoryQueue {
 public:
  class Claim;

  // These ask the owner to call Serve() soon, and Tick() after some milliseconds. Neither is called
  // again before that. They run under the queue's lock.
  struct Wakeups {
    std::function<void()> serve = [] {};
    std::function<void()> tick = [] {};
  };

  MemoryQueue(MemoryLimits limits, Clock& clock) : limits_(std::move(limits)), clock_(clock) {}

  // Call this before the first claim.
  void set_wakeups(Wakeups wakeups) { wakeups_ = std::move(wakeups); }

  // Grants the claims that have room.
  void Grant();

  void Serve();

  // Ends waits that are too long, and transfers that are in the way.
  void Tick();

 private:
  using Claims = std::list<Claim*>;
  using Actions = std::vector<std::function<void()>>;

  struct Connection {
    uint64_t bytes = 0;
    Claims waiting = {};
  };

  uint64_t LimitLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t BytesOfLocked(uint64_t connection) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetLocked(Claim& claim, uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskForTickLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndWaitLocked(Claim& claim, const absl::Status& status, Actions& actions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WatchUploadsLocked(uint64_t process_bytes, Actions& actions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ParkStalledWorkLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndStalledLocked(Actions& actions) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndLongWaitsLocked(Actions& actions) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemoryLimits limits_;
  Clock& clock_;
  Wakeups wakeups_;

  Mutex mutex_;
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t parked_bytes_ ABSL_GUARDED_BY(mutex_) =
      0;  // At most twice `bytes_max`, beside `bytes_`.
  std::unordered_map<uint64_t, Connection> connections_ ABSL_GUARDED_BY(mutex_);
  std::list<uint64_t> turns_ ABSL_GUARDED_BY(mutex_);  // The connections with waiting claims.
  Claims transfers_ ABSL_GUARDED_BY(mutex_);           // The oldest first.
  bool is_process_full_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_serve_due_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_tick_due_ ABSL_GUARDED_BY(mutex_) = false;
};

// The memory of one message. The destructor gives it back, or leaves the queue.
class MemoryQueue::Claim {
 public:
  using Done = std::function<void(const absl::Status&)>;

  struct Request {
    uint64_t bytes = 0;
    absl::Duration wait_max = absl::Minutes(1);
    // Fail, and don't wait, if stalled transfers have all the memory of this connection.
    bool fails_behind_stalled = false;
  };

  enum class Transfer : uint8_t { kUpload, kDelivery, kWork };

  Claim(std::shared_ptr<MemoryQueue> queue, uint64_t connection)
      : queue_(std::move(queue)), connection_(connection) {}

  ~Claim() { Set(0); }

  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;

  // Gives back the claim's memory, and asks for new memory. Calls `done` inside this call if there
  // is room, otherwise later. ResourceExhausted if the wait has ended without memory.
  void Ask(const Request& request, Done done);

  // Takes memory only if there is plenty. For work that can do with less.
  bool TryTakeSpare(uint64_t bytes);

  // Replaces an estimate by the real size. Returns false if there is no room for the difference.
  bool TryResize(uint64_t bytes);

  // Sets the size without a check. Ends a wait or a transfer, without its callback.
  void Set(uint64_t bytes);

  // From now on others decide how long the memory is needed. `cancel` must end the call. It is null
  // for kWork: stalled work, such as a commit to a region without a majority, is parked instead.
  void Begin(Transfer transfer, std::function<void()> cancel);

  MemoryQueue& queue() { return *queue_; }

 private:
  friend class MemoryQueue;

  const std::shared_ptr<MemoryQueue> queue_;
  const uint64_t connection_;

  // The queue's lock guards the rest.
  uint64_t bytes_ = 0;
  uint64_t since_nanos_ = 0;  // The start of the wait or transfer.
  std::optional<Claims::iterator> waiting_;
  Request request_;
  Done done_;
  std::optional<Claims::iterator> transfer_;
  std::function<void()> cancel_;  // Null once it was called.
  Transfer kind_ = Transfer::kWork;
  uint64_t parked_bytes_ = 0;
  bool is_set_aside_ = false;         // A slow upload, which counts only for its own connection.
  uint64_t least_process_bytes_ = 0;  // During the upload.
};

using Claim = MemoryQueue::Claim;

}  // namespace nokv::net
