#include "proto/net/kept_channel.h"

#include "security/tls/certificates.h"

#include <grpcpp/channel.h>

namespace nokv::net {

const std::shared_ptr<grpc::Channel>& KeptChannel::Get() {
  std::shared_ptr<const tls::Material> material;
  if (UsesTls(options_.credentials)) material = options_.credentials.certificates->Current();
  if (channel_ == nullptr ||
      (material != material_ && channel_->GetState(false) != GRPC_CHANNEL_READY)) {
    material_ = std::move(material);
    channel_ = NewChannel(address_, options_);
  }
  return channel_;
}

}  // namespace nokv::net
