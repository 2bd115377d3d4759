// The Kv service over gRPC: streams of batches for the cluster's own programs, and unary calls for
// other clients. Both check the permissions for each command, and pass it to the same handler.
//
// All resources that clients can use are limited: streams, calls, unanswered commands of a stream,
// and unread responses, both for each stream and for all clients together.
//
// Thread-safety: call Start() once. Then the loops serve the calls, and the handler may
// return results on any thread.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/memory_queue.h"
#include "raftstore/rpc/kv_handler.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace grpc {
class Service;
}  // namespace grpc

namespace nokv::rpc {

// Limits of one message with a batch, as in kv.proto.
inline constexpr size_t kBatchCommandsMax = 256;
inline constexpr size_t kBatchBytesMax = 8 << 20;

struct KvLimits {
  size_t streams_max = 1024;
  size_t host_streams_max = 256;  // Streams from one address, on all its ports.
  size_t connection_streams_max = 16;
  // If more than half of `streams_max` are open, a stream ends when its client has sent nothing for
  // this long.
  absl::Duration idle_time_max = absl::Minutes(10);
  size_t calls_max = 4096;      // Unary calls in progress.
  size_t auth_slots_max = 256;  // Streams and calls that wait for the hash of a password.
  size_t commands_max = 4096;   // Unanswered commands of a stream. Above this, it is not read.

  // Unread responses of a stream, and of all streams and calls. Above either limit, reads are
  // refused.
  uint64_t answer_bytes_max = 64ull << 20;
  uint64_t all_answer_bytes_max = 256ull << 20;

  // If more than half of `all_answer_bytes_max` is used, a stream or call ends when its client has
  // read no message for this long. Otherwise a few such clients could block all other reads.
  absl::Duration taking_time_max = absl::Seconds(30);

  // Large requests, until they are answered. Unary calls and batches each have this limit.
  net::MemoryLimits requests = {};
};

struct KvCore;

class KvService {
 public:
  KvService(KvHandler& handler, Clock& clock, const KvLimits& limits,
            net::Authorizer authorizer = {});
  ~KvService();

  // The gRPC service. The caller registers it with the server.
  grpc::Service& service();

  // Starts to serve calls. Call this when the server is running. Later, shut down the server before
  // stopping the loops, and destroy this object last.
  void Start(const net::Loops& loops);

 private:
  const std::shared_ptr<KvCore> core_;
};

}  // namespace nokv::rpc
