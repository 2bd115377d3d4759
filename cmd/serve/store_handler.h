// Passes commands from the network to the store. The store's own client asks the primary key of a
// transaction, for KvSettleLock and for commits of secondary keys.
//
// Thread-safety: safe.
#pragma once

#include "percolator/client/operations/lock_settler.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/store/store.h"

#include <functional>
#include <utility>

namespace nokv::serve {

class StoreHandler final : public rpc::KvHandler {
 public:
  // Both arguments must outlive the handler.
  StoreHandler(store::Store& store, client::Client& system_client)
      : store_(store), settler_(system_client) {}

  void Submit(kv::v1::Command command, rpc::KvDone done) override {
    if (command.has_settle_lock()) {
      settler_.Settle(command.settle_lock(), submit_, std::move(done));
    } else if (client::LockSettler::MayNeedPrimary(command)) {
      settler_.Commit(std::move(command), submit_, std::move(done));
    } else {
      store_.Submit(std::move(command), std::move(done));
    }
  }

 private:
  store::Store& store_;
  const client::LockSettler::Store submit_ = std::bind_front(&store::Store::Submit, &store_);
  client::LockSettler settler_;
};

}  // namespace nokv::serve
