// Passes commands from the network to the store. KvSettleLock also needs the store's own client.
//
// Thread-safety: safe.
#pragma once

#include "percolator/client/operations/lock_settler.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/store/store.h"

#include <utility>

namespace nokv::serve {

class StoreHandler final : public rpc::KvHandler {
 public:
  // Both arguments must outlive the handler.
  StoreHandler(store::Store& store, client::Client& system_client)
      : store_(store), settler_(system_client) {}

  void Submit(kv::v1::Command command, rpc::KvDone done) override {
    if (!command.has_settle_lock()) return store_.Submit(std::move(command), std::move(done));
    settler_.Settle(
        command.settle_lock(),
        [this](kv::v1::Command own, rpc::KvDone then) { Submit(std::move(own), std::move(then)); },
        std::move(done));
  }

 private:
  store::Store& store_;
  client::LockSettler settler_;
};

}  // namespace nokv::serve
