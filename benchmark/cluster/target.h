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
#include <vector>

namespace nokv::bench {

class Target {
 public:
  using PutDone = std::function<void(absl::Status)>;
  using GetDone = std::function<void(absl::StatusOr<std::string>)>;  // NotFound: no such key.

  virtual ~Target() = default;

  // Reads the first `reads` keys, then writes all keys together. Aborted if a key that was read has
  // changed meanwhile, and in a NoKV cluster also if another of the keys has. `values` has one
  // value for each key, in the same order.
  virtual void Transact(size_t client, std::vector<std::string> keys,
                        std::vector<std::string> values, size_t reads, PutDone done) = 0;

  // `client` is the number of the calling client, by which the target may choose a connection.
  virtual void Put(size_t client, std::string key, std::string value, PutDone done) = 0;
  virtual void Get(size_t client, std::string key, GetDone done) = 0;
};

// A target for a NoKV cluster. Reads are linearizable, and a write is on the disks of a majority.
// The client library finds the leaders.
std::unique_ptr<Target> NewNokvTarget(const std::string& pd_address,
                                      const net::Credentials& credentials);

// A target for an etcd cluster, with the same guarantees. The clients share `connections`
// connections to the given members.
std::unique_ptr<Target> NewEtcdTarget(const std::vector<std::string>& members, size_t connections);

}  // namespace nokv::bench
