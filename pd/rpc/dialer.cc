#include "pd/rpc/dialer.h"

#include "proto/net/channel.h"

#include <grpcpp/channel.h>

namespace nokv::pd {
namespace {

constexpr absl::Duration kFirstAttemptTime = absl::Seconds(3);
constexpr absl::Duration kLaterAttemptTime = absl::Milliseconds(100);
constexpr absl::Duration kPauseAfterRefusal = absl::Milliseconds(40);

absl::Status DialRefusal() { return UnavailableError("connection refused, or unknown name"); }

}  // namespace

absl::StatusOr<std::shared_ptr<grpc::Channel>> Dialer::Poll(absl::Duration now) {
  if (now < refused_until_) return DialRefusal();
  if (first_.channel == nullptr || now - first_.begun >= kFirstAttemptTime) {
    first_ = latest_ = Begin(now);
  }
  // Both are copies, because the attempts are forgotten below.
  for (const std::shared_ptr<grpc::Channel>& channel : {first_.channel, latest_.channel}) {
    const grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING) continue;
    const bool is_recent = now - polled_ < kLaterAttemptTime;
    first_ = latest_ = {};
    if (state == GRPC_CHANNEL_READY) return channel;
    if (!is_recent) break;  // Nobody has waited for this attempt, so its failure may be old.
    refused_until_ = now + kPauseAfterRefusal;
    return DialRefusal();
  }
  polled_ = now;
  if (first_.channel == nullptr) first_ = latest_ = Begin(now);
  if (now - latest_.begun >= kLaterAttemptTime) latest_ = Begin(now);
  return std::shared_ptr<grpc::Channel>();
}

Dialer::Attempt Dialer::Begin(absl::Duration now) const {
  Attempt attempt{.channel = net::NewChannel(address_, {.credentials = credentials_}),
                  .begun = now};
  attempt.channel->GetState(/*try_to_connect=*/true);
  return attempt;
}

}  // namespace nokv::pd
