// Accepts the transport's streams from other stores, over gRPC.
//
// Thread-safety: call Start() once. Then events run on the loop's thread, one at a time.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/completion_loop.h"
#include "raftstore/transport/network.h"

#include <memory>

namespace grpc {
class ServerCompletionQueue;
class Service;
}  // namespace grpc

namespace nokv::rpc {

class RaftService {
 public:
  explicit RaftService(std::shared_ptr<transport::Acceptor> acceptor,
                       net::Authorizer authorizer = {});
  ~RaftService();

  // The gRPC service. The caller registers it with the server.
  grpc::Service& service();

  // Starts to accept streams. Call this when the server is running. Later, shut down the server
  // before stopping the loop, and destroy this object last.
  void Start(std::shared_ptr<net::CompletionLoop> loop, grpc::ServerCompletionQueue* queue);

 private:
  struct Core;
  class Stream;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::rpc
