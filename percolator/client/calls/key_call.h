// Sends one command about one key, with routing and retries, for callers that don't need their own
// RegionCall class.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/region_call.h"
#include "percolator/mvcc/record.h"

#include <functional>
#include <string>

namespace nokv::client {

struct KeyCommand {
  RegionCall::Goal goal;
  kv::v1::Command command;  // Without its context.
  std::string what;         // For messages: "rollback of transaction 17".
};

// `done` gets the result or a failure. A result can contain a key error, but no region error. The
// failure is Unknown if the command is a write and an attempt got no reply.
void Send(Core& core, KeyCommand command,
          std::function<void(absl::StatusOr<kv::v1::CommandResult>)> done);

// Names the transaction that a request of kv.proto is about.
template <typename Request>
void SetTransaction(const mvcc::TransactionName& transaction, Request& request) {
  request.set_start_ts(transaction.start.bits());
  request.set_mutations_hash(transaction.mutations_hash);
  request.mutable_context()->set_author(transaction.author);
}

}  // namespace nokv::client
