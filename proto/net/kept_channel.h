// A channel for a long-lived caller, which follows changes of the certificates and of the server's
// IP address.
//
// A gRPC channel reconnects with the certificates that it was made with. So after their change it
// would fail for ever once its server restarts. It also reconnects to the IP address that it has
// looked up when the connection ended, and waits up to two minutes after a failed look-up. A new
// channel looks the name up at once.
//
// Thread-safety: none.
#pragma once

#include "proto/net/channel.h"

#include <cstdint>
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

  // Call this for each call or stream. Returns a new channel if the old one has lost its connection
  // or could not connect, at most four times a second. It also does if the certificates have
  // changed and the old one is not connected.
  const std::shared_ptr<grpc::Channel>& Get();

 private:
  bool IsUsable(const std::shared_ptr<const tls::Material>& material) const;

  std::string address_;
  ChannelOptions options_;
  std::shared_ptr<const tls::Material> material_;
  std::shared_ptr<grpc::Channel> channel_;
  uint64_t created_nanos_ = 0;
};

}  // namespace nokv::net
