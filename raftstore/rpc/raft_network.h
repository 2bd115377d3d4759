// Opens the transport's streams to other stores, over gRPC.
//
// Each stream has its own connection, so that lanes don't wait for each other. Each attempt creates
// a new connection, so that only the transport determines the pause between two attempts.
//
// Thread-safety: safe. The destructor ends all streams; events may come until it returns.
#pragma once

#include "engine/base/mutex.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/poller.h"
#include "lib/net/grpc/refusals.h"
#include "raftstore/transport/network.h"

#include <memory>
#include <string>
#include <vector>

namespace nokv::rpc {

class RaftNetwork final : public transport::Network {
 public:
  // The whole process shares `poller`.
  explicit RaftNetwork(std::shared_ptr<net::Poller> poller,
                       const net::Credentials& credentials = {});
  ~RaftNetwork() override;

  std::shared_ptr<transport::Connection> Open(
      const std::string& address, transport::Lane lane,
      std::shared_ptr<transport::ConnectionEvents> events) override;

 private:
  class Stream;

  const net::ChannelOptions options_;
  net::Refusals refusals_;

  Mutex mutex_;
  std::vector<std::weak_ptr<Stream>> streams_ ABSL_GUARDED_BY(mutex_);

  const std::shared_ptr<net::CompletionLoop> loop_;
};

}  // namespace nokv::rpc
