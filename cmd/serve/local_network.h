// Passes the commands that a store's client sends to the same store straight to its handler.
//
// Other commands use `remote`. So do large ones, because the server lets them wait for memory.
//
// Thread-safety: safe. The handler may answer on any thread, even after this object is gone.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "percolator/client/routing/kv_network.h"
#include "raftstore/rpc/kv_handler.h"

#include <memory>
#include <string>

namespace nokv::serve {

class LocalNetwork final : public client::KvNetwork {
 public:
  // `address` is the store's own. `executor` runs the callbacks.
  LocalNetwork(std::string address, client::KvNetwork& remote, Executor& executor, Clock& clock);
  ~LocalNetwork() override;

  // While `handler` is null, all commands use `remote`. The previous handler gets no command after
  // this call.
  void SetHandler(rpc::KvHandler* handler);

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

  // Ends the calls that have timed out, which a stalled store would not do.
  void Tick();

 private:
  class Calls;

  const std::string address_;
  client::KvNetwork& remote_;
  Clock& clock_;
  const std::shared_ptr<Calls> calls_;

  Mutex mutex_;
  rpc::KvHandler* handler_ ABSL_GUARDED_BY(mutex_) = nullptr;
};

}  // namespace nokv::serve
