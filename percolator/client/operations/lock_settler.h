// The store's side of KvSettleLock: deals with a lock for a caller that may not know whose it is.
//
// The settler reads the lock at the store, so the command gets the usual region errors. Then a
// client with a node's permissions asks the primary, and commits or removes the lock. No answer
// names the primary key.
//
// The settler also asks the primary for a commit of secondary keys without `trust_commit_ts`.
//
// Thread-safety: safe.
#pragma once

#include "percolator/client/client.h"
#include "percolator/client/routing/kv_network.h"

#include <cstddef>
#include <functional>
#include <memory>

namespace nokv::client {

class LockSettler {
 public:
  // Runs a command at the store that has got the request.
  using Store = std::function<void(kv::v1::Command, KvNetwork::Done)>;

  // `client` must outlive the settler. Requests above `requests_max` at a time get ServerIsBusy.
  explicit LockSettler(Client& client, size_t requests_max = 4096);

  // Requests whose lock is read after this get no answer.
  ~LockSettler();

  LockSettler(const LockSettler&) = delete;
  LockSettler& operator=(const LockSettler&) = delete;

  // Never blocks. `done` may run inside this call.
  void Settle(const kv::v1::SettleLockRequest& request, const Store& store, KvNetwork::Done done);

  // True if the command commits keys, and may need the primary's timestamp for that.
  static bool MayNeedPrimary(const kv::v1::Command& command);

  // Runs such a command. `store` must not block, and must work until the settler's end.
  void Commit(kv::v1::Command command, const Store& store, KvNetwork::Done done);

 private:
  class Shared;

  const std::shared_ptr<Shared> shared_;
};

}  // namespace nokv::client
