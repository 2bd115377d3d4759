// Connects the client library to stores over gRPC, with one stream of batches to each address.
//
// Commands that arrive while a message is being sent form the next message. A call needs no timer
// or thread of its own: one alarm finds the calls that have timed out, and the process's poller
// receives the replies of all stores.
//
// If a store can't be reached or its stream breaks, calls to this store fail immediately for a
// while. So the caller can ask another store. store_refusals.h says when a call fails with
// Unauthenticated or PermissionDenied.
//
// Thread-safety: safe. The destructor drops waiting calls.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/poller.h"
#include "percolator/client/routing/kv_network.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace nokv::client {

struct GrpcKvOptions {
  uint64_t seed = 1;  // For the random part of pauses.

  absl::Duration connect_time_max = absl::Seconds(3);
  absl::Duration backoff_min = absl::Milliseconds(50);
  absl::Duration backoff_max = absl::Seconds(1);

  // Calls may fail this much later than their timeout.
  absl::Duration timeout_grain = absl::Milliseconds(20);

  // Calls in flight per store. More calls fail with Unavailable.
  size_t calls_max = 65'536;
  uint64_t waiting_bytes_max = 64 << 20;  // Commands not sent yet, per store.

  size_t stores_max = 4'096;

  std::optional<net::Tls> tls = {};
  net::Credentials credentials = {};  // Used unless `tls` is set.
};

// InvalidArgument if an option is invalid.
absl::Status Validate(const GrpcKvOptions& options);

class GrpcKvNetwork final : public KvNetwork {
 public:
  // `options` must be valid. `executor` runs the callbacks. `executor` and `clock` must outlive the
  // network. `poller` is shared by the whole process.
  GrpcKvNetwork(const GrpcKvOptions& options, Executor& executor, Clock& clock,
                std::shared_ptr<net::Poller> poller);
  ~GrpcKvNetwork() override;

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

 private:
  class Core;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::client
