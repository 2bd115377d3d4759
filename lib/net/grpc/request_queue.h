// Runs memory queues on a server's poller, and decides when the request of a call is read.
//
// Thread-safety: safe. The callback of a claim may run on the thread of another call.
#pragma once

#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/memory_queue.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

namespace grpc {
class ServerContext;
}

namespace nokv::net {

// Returns a queue whose callbacks run as steps of `loop`. It sets no timer while it is idle.
std::shared_ptr<MemoryQueue> NewMemoryQueue(const MemoryLimits& limits, Clock& clock,
                                            std::shared_ptr<CompletionLoop> loop);

// Returns a number that all calls of one connection share.
uint64_t ConnectionOf(const grpc::ServerContext& context);

// How long a call may wait for memory. The rest of its time is for its work: otherwise each call of
// a long queue would begin just before its deadline, and none would succeed.
absl::Duration WaitMaxOf(const grpc::ServerContext& context, Clock& clock);

// Estimates the size of a connection's next message from its latest ones. Connections may share an
// entry.
class SizeHistory {
 public:
  // 0 if nothing is known.
  uint64_t Estimate(uint64_t connection) const { return sizes_[connection % sizes_.size()]; }

  void Note(uint64_t connection, uint64_t bytes);

 private:
  std::array<std::atomic<uint32_t>, 4096> sizes_ = {};
};

// Calls whose requests are not read yet. Connections that have sent small requests have a lane of
// their own, so that they don't wait behind large uploads. `limits` applies to each lane.
class RequestQueue {
 public:
  RequestQueue(const MemoryLimits& limits, Clock& clock,
               const std::shared_ptr<CompletionLoop>& loop)
      : clock_(clock),
        small_(NewMemoryQueue(limits, clock, loop)),
        large_(NewMemoryQueue(limits, clock, loop)) {}

  // Creates `claim`, and calls `done` when the request may be read.
  void Enter(std::optional<Claim>& claim, uint64_t connection, const grpc::ServerContext& context,
             Claim::Done done);

  // True if the connection has begun to send large requests. The call must then enter again.
  bool IsInWrongLane(Claim& claim, uint64_t connection) const;

  // Call this when the request is read. A large one keeps its memory until the claim ends.
  void NoteRead(Claim& claim, uint64_t connection, uint64_t bytes);

 private:
  Clock& clock_;
  const std::shared_ptr<MemoryQueue> small_;
  const std::shared_ptr<MemoryQueue> large_;
  SizeHistory sizes_;
};

}  // namespace nokv::net
