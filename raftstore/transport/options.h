// Options of the transport: limits and times.
//
// Thread-safety: plain value types.
#pragma once

#include "engine/base/status.h"
#include "raftstore/transport/batch.h"

#include <absl/time/time.h>

#include <cstdint>

namespace nokv::transport {

struct TransportOptions {
  // Limits of the queue for one lane to one store. The messages of the frame being sent count too.
  size_t queue_messages_max = 16'384;
  uint64_t queue_bytes_max = 64 << 20;

  size_t batch_messages_max = kBatchMessagesMax;
  uint64_t batch_bytes_max = kBatchBytesMax;

  absl::Duration backoff_min = absl::Milliseconds(100);
  absl::Duration backoff_max = absl::Seconds(5);

  // On the calling store: time from the start of the attempt to the welcome. On the called store:
  // time from the new stream to its hello.
  absl::Duration handshake_time_max = absl::Seconds(3);

  // Time for the network to accept one frame. If it takes longer, the receiving store counts as
  // dead.
  absl::Duration send_time_max = absl::Seconds(10);

  // The receiver and each lane report at most one refusal in this time.
  absl::Duration refusal_interval = absl::Seconds(30);

  size_t stores_max = 4'096;   // Number of stores that may call this one.
  size_t strangers_max = 256;  // Incoming streams that have sent no hello yet, or were refused.
};

// Returns InvalidArgument with the wrong option in its message.
absl::Status Validate(const TransportOptions& options);

}  // namespace nokv::transport
