#include "proto/net/kept_channel.h"

#include "engine/base/clock.h"
#include "security/tls/certificates.h"

#include <grpcpp/channel.h>

namespace nokv::net {
namespace {

constexpr uint64_t kKeptChannelNanosMin = 250'000'000;

}  // namespace

const std::shared_ptr<grpc::Channel>& KeptChannel::Get() {
  std::shared_ptr<const tls::Material> material;
  if (UsesTls(options_.credentials)) material = options_.credentials.certificates->Current();
  if (!IsUsable(material)) {
    material_ = std::move(material);
    channel_ = NewChannel(address_, options_);
    created_nanos_ = SystemClock().MonotonicNanos();
  }
  return channel_;
}

bool KeptChannel::IsUsable(const std::shared_ptr<const tls::Material>& material) const {
  if (channel_ == nullptr) return false;
  const grpc_connectivity_state state = channel_->GetState(/*try_to_connect=*/false);
  if (state == GRPC_CHANNEL_READY) return true;
  if (material != material_) return false;
  return state == GRPC_CHANNEL_CONNECTING ||
         SystemClock().MonotonicNanos() - created_nanos_ < kKeptChannelNanosMin;
}

}  // namespace nokv::net
