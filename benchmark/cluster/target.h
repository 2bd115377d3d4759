// The interface to a cluster under load: it puts and gets keys, and commits transactions.
//
// Thread-safety: safe. `done` is called once, on a thread of the target, never inside the call.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/credentials.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::bench {

using Puts = std::vector<std::pair<std::string, std::string>>;

struct Transaction {
  std::vector<std::string> reads = {};
  size_t for_update = 0;  // A target that has turns takes one on so many of the first reads.
  bool is_serializable = false;
  // Gets the value of each read, which is empty for a missing key.
  std::function<Puts(const std::vector<std::string>&)> change = {};
};

inline Transaction WriteOnly(Puts puts) {
  return {.change = [puts = std::move(puts)](const std::vector<std::string>&) { return puts; }};
}

class Target {
 public:
  using PutDone = std::function<void(absl::Status)>;
  using GetDone = std::function<void(absl::StatusOr<std::string>)>;  // NotFound: no such key.

  virtual ~Target() = default;

  // Makes one attempt. Aborted after a conflict.
  virtual void Transact(size_t client, const Transaction& work, PutDone done) = 0;

  // `client` is the number of the calling client, by which the target may choose a connection.
  virtual void Put(size_t client, std::string key, std::string value, PutDone done) = 0;
  virtual void Get(size_t client, std::string key, GetDone done) = 0;
};

// A target for a NoKV cluster. Reads are linearizable, and a write is on the disks of a majority.
// The client library finds the leaders.
std::unique_ptr<Target> NewNokvTarget(const std::string& pd_address,
                                      const net::Credentials& credentials);

enum class ServiceUse : uint8_t {
  kBasic,   // Only Begin, Get, BatchGet and Commit, at random stores.
  kUnary,   // Also Write and BeginAndGet.
  kStream,  // The same through Multiplex, at the leaders that the stores name.
};

// A target for a NoKV cluster that uses only txn.proto.
std::unique_ptr<Target> NewServiceTarget(const std::vector<std::string>& stores, ServiceUse use,
                                         const net::Credentials& credentials);

// A target for an etcd cluster, with the same guarantees. The clients share `connections`
// connections to the given members.
std::unique_ptr<Target> NewEtcdTarget(const std::vector<std::string>& members, size_t connections);

}  // namespace nokv::bench
