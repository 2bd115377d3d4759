// Connects a process to a cluster: a Client with everything that it needs.
//
//   auto connection = Connection::Open({.pd_address = "127.0.0.1:2379"});
//   absl::Status status = (*connection)->Put("hello", "world");  // See database.h.
//   Transaction transaction = (*connection)->Begin();
//
// Open() does not wait for the cluster. Each operation does, up to its own timeout.
//
// Thread-safety: safe. A connection has its own threads. The destructor stops them and drops
// operations in flight.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "percolator/client/client.h"
#include "percolator/client/database.h"
#include "percolator/client/transaction.h"
#include "percolator/mvcc/key_codec.h"

#include <functional>
#include <memory>
#include <string>

namespace nokv::tls {
class Certificates;
}

namespace nokv::client {

class StoreReach;

struct ConnectionOptions {
  // HOST:PORT of one or more members of PD, separated by commas. The client learns the others.
  std::string pd_address;
  // kSystem also allows keys that begin with byte FF. Only parts of NoKV itself use them.
  mvcc::KeyOwner key_owner = mvcc::KeyOwner::kClient;
  uint64_t restore_id = 0;  // See ClientOptions.

  // PEM files. If one is set, the connection uses TLS, and notices when the files change. Without
  // `tls_ca_file` it trusts the system's authorities. A certificate signs in as the user it names.
  std::string tls_ca_file = {};
  std::string tls_cert_file = {};
  std::string tls_key_file = {};
  // For a program that has loaded its certificates itself. Replaces the three files.
  std::shared_ptr<tls::Certificates> certificates = {};
  std::string user = {};  // A password needs TLS.
  std::string password = {};

  // Runs callbacks on the thread that sends and receives, which saves two wake-ups for each reply.
  // Nothing is sent while a callback runs, so set this only if no callback ever waits.
  bool has_short_callbacks = false;

  // Calls fail if PD serves another cluster. 0 takes the cluster of the first answer.
  uint64_t expected_cluster_id = 0;

  // Lets a burst of large writes wait in turn, instead of timing out together. Such a call can then
  // take longer than its timeout (../README.md, "Large writes").
  bool queues_large_writes = false;

  absl::Duration timeout = kDefaultTimeout;  // For each call outside a transaction.
};

class Connection : public Database {
 public:
  // InvalidArgument for a malformed address.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const ConnectionOptions& options);
  ~Connection() override;

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // The connection must outlive the transaction.
  Transaction Begin(const TransactionOptions& options = {}) {
    return Transaction(client(), executor(), options);
  }

  // Runs `body` in a transaction and commits it. Repeats both after a conflict: see
  // RunTransaction().
  absl::StatusOr<mvcc::Timestamp> Run(const TransactionOptions& options,
                                      const std::function<absl::Status(Transaction&)>& body) {
    return nokv::client::RunTransaction(client(), executor(), options, body);
  }

  Client& client();

  // The client's connection to PD, for requests that only PD can answer.
  pd::PdClient& pd();

  // Finds the stores that this connection can't reach.
  StoreReach& reach();

  // Runs the client's callbacks, one at a time.
  Executor& executor();

 private:
  class Parts;

  Connection(std::unique_ptr<Parts> parts, absl::Duration timeout);

  const std::unique_ptr<Parts> parts_;
};

}  // namespace nokv::client
