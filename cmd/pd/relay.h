// Passes the commands of clients on to stores (proto/relay.proto).
//
// Stores see PD as a node, so the relay checks each command and hides parts of its result itself.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "lib/net/grpc/hosted_service.h"
#include "lib/net/grpc/poller.h"

#include <memory>
#include <string>

namespace nokv::pd {
class Member;
}

namespace nokv::users {
struct Guard;
}

namespace nokv::placement {

class StoreAddresses;

class Relay final : public net::HostedService {
 public:
  // Commands are sent only to `stores`. `member`, `guard` and `executor` must outlive the relay.
  // `poller` is that of the server.
  Relay(std::shared_ptr<StoreAddresses> stores, pd::Member& member, const users::Guard& guard,
        Executor& executor, std::shared_ptr<net::Poller> poller);
  ~Relay() override;

  std::string name() const override;
  grpc::Service& service() override;
  size_t message_bytes_max() const override;
  void Start(const net::Loops& loops) override;

  // Drops the calls that wait for stores. Call it before the server stops, which waits for them.
  void Stop();

 private:
  struct Core;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::placement
