// Implements grpc.health.v1, with which probes ask whether the server serves.
//
// gRPC's own health service is not used, because its threads poll concurrently with the server's.
// Each time the wrong thread wakes up, a call has to wait, and a store serves a third fewer
// commands.
//
// Thread-safety: Start() once; Set() and Close() from anywhere.
#pragma once

#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/memory_queue.h"

#include <memory>
#include <string>
#include <vector>

namespace grpc {
class ServerCompletionQueue;
class Service;
}  // namespace grpc

namespace nokv::net {

class Health {
 public:
  // Anybody may watch, so a further Watch ends the oldest one, whose client then calls again.
  static constexpr size_t kWatchesMax = 4'096;

  // `services` has the full names of the server's services.
  explicit Health(std::vector<std::string> services, const MemoryLimits& requests = {});
  ~Health();

  // Register this service with the server.
  grpc::Service& service();

  // Call this when the server runs. Calls are answered until the server is shut down. Shut down the
  // server first, then stop the loop, then destroy this object.
  void Start(std::shared_ptr<CompletionLoop> loop, grpc::ServerCompletionQueue* queue);

  // Sets what probes get; true at first.
  void Set(bool is_serving);

  // Sends NOT_SERVING to all watchers and ends their calls, for which a shutdown would wait.
  void Close();

 private:
  struct Core;
  class Call;
  class Watcher;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::net
