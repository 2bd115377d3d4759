// The interface through which the client library reaches stores. It uses the messages of kv.proto.
//
// GrpcKvNetwork implements it for real processes. Simulations call the stores' own handlers through
// a simulated network. Call() never blocks. `done` runs once, with the command's result or a
// failure, on the implementation's executor, never inside Call(). After a failure the store may
// still have executed the command, unless WasNotSent(). The destructor of an implementation drops
// waiting calls.
//
// Thread-safety: implementations are safe.
#pragma once

#include "engine/base/status.h"
#include "proto/kv.pb.h"

#include <absl/time/time.h>

#include <functional>
#include <string>

namespace nokv::client {

// Marks `status` as the failure of a command that was never sent. So no store can execute the
// command.
absl::Status NotSent(absl::Status status);

// Whether `status` was marked by NotSent().
bool WasNotSent(const absl::Status& status);

class KvNetwork {
 public:
  using Done = std::function<void(absl::StatusOr<kv::v1::CommandResult>)>;

  virtual ~KvNetwork() = default;

  // Sends `command` to the store at `address`; the implementation sets the command's ID.
  // Unavailable if the store could not be reached or the stream broke, DeadlineExceeded after
  // `timeout`, InvalidArgument if the command is too large.
  virtual void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                    Done done) = 0;
};

}  // namespace nokv::client
