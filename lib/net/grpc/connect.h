// Makes one attempt to connect to a gRPC server.
//
//   1. The NameCache gives the IP addresses.
//   2. Plain sockets find one that accepts connections. While none answers, steps 1 and 2 are
//      repeated every 100 ms: TCP would wait for a second, and the name may get a new address.
//   3. Only then is a channel made, which costs milliseconds of CPU time with TLS.
//
// gRPC does steps 1 and 2 itself for targets such as unix:PATH, and for names if the environment
// has GRPC_DNS_RESOLVER.
//
// Thread-safety: safe. Connect() blocks; daemons use it through Dialer.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/channel.h"

#include <absl/time/time.h>

#include <atomic>
#include <memory>
#include <string>

namespace nokv::net {

using Connected = absl::StatusOr<std::shared_ptr<grpc::Channel>>;

// Returns a connected channel. It keeps its IP address and its certificates, so replace it once it
// has lost its connection. DeadlineExceeded if nothing answers in time, or within 25 ms after
// `is_cancelled` was set. All other errors are Unavailable. They don't repeat the address.
Connected Connect(const std::string& address, const ChannelOptions& options, absl::Duration timeout,
                  const std::atomic<bool>* is_cancelled = nullptr);

// True for an error of steps 1 and 2. Such an attempt was cheap, and TLS is not its cause.
bool IsUnreachable(const absl::Status& failure);

}  // namespace nokv::net
