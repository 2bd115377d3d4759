// A channel for a long-lived caller, which follows changes of the certificates.
//
// A gRPC channel reconnects with the certificates that it was made with. So after their change it
// would fail for ever once its server restarts.
//
// Thread-safety: none.
#pragma once

#include "proto/net/channel.h"

#include <memory>
#include <string>
#include <utility>

namespace nokv::tls {
struct Material;
}

namespace nokv::net {

class KeptChannel {
 public:
  KeptChannel(std::string address, ChannelOptions options)
      : address_(std::move(address)), options_(std::move(options)) {}

  // Call this for each call or stream. Returns a new channel if the certificates have changed and
  // the old one is not connected.
  const std::shared_ptr<grpc::Channel>& Get();

  // The next Get() returns a new channel.
  void Drop() { channel_ = nullptr; }

 private:
  std::string address_;
  ChannelOptions options_;
  std::shared_ptr<const tls::Material> material_;
  std::shared_ptr<grpc::Channel> channel_;
};

}  // namespace nokv::net
