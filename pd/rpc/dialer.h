// Connects to one address, without the delays of gRPC and TCP.
//
// A channel that has failed waits before its next attempt, and keeps its old DNS result. TCP
// repeats a lost SYN only after a second. So each attempt gets a new channel, and while nothing
// answers, one begins every 100 ms. The first attempt continues meanwhile, because a slow network
// needs longer. Each channel has the certificates of the moment at which it is made.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "proto/net/credentials.h"

#include <absl/time/time.h>

#include <memory>
#include <string>
#include <utility>

namespace grpc {
class Channel;
}

namespace nokv::pd {

class Dialer {
 public:
  Dialer(std::string address, net::Credentials credentials)
      : address_(std::move(address)), credentials_(std::move(credentials)) {}

  // Begins or continues to connect. Returns a connected channel and forgets it, or null if the
  // caller should ask again soon. Returns Unavailable if the connection was refused just now. `now`
  // is a monotonic time.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> Poll(absl::Duration now);

 private:
  struct Attempt {
    std::shared_ptr<grpc::Channel> channel = {};
    absl::Duration begun = {};
  };

  Attempt Begin(absl::Duration now) const;

  const std::string address_;
  const net::Credentials credentials_;
  Attempt first_;
  Attempt latest_;  // May be the same as `first_`.
  absl::Duration refused_until_ = -absl::InfiniteDuration();
  absl::Duration polled_ = -absl::InfiniteDuration();
};

}  // namespace nokv::pd
