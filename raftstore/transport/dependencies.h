// Dependencies of a transport: network, resolver, executor, clock, inbox and random numbers.
//
// All dependencies must outlive the transport. After Transport::Close() and before the transport is
// destroyed, the executor must run or drop all tasks that the transport submitted.
//
// Thread-safety: implementations must be thread-safe, except Random: only Transport::Send() uses
// it.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "raftstore/transport/lane_queue.h"
#include "raftstore/transport/network.h"

#include <functional>
#include <string>
#include <vector>

namespace nokv::transport {

// Finds the current address of a store. PD knows all addresses.
class Resolver {
 public:
  virtual ~Resolver() = default;

  // Returns NotFound if the store does not exist or was removed. After any other error, the
  // transport uses the last known address. `done` may be called within this call or later, on any
  // thread.
  virtual void Resolve(StoreId store,
                       std::function<void(const absl::StatusOr<std::string>&)> done) = 0;
};

// Receives the messages that have arrived. An inbox has a limited size and drops messages that
// don't fit. Raft handles them like messages that the network has lost.
class Inbox {
 public:
  virtual ~Inbox() = default;

  // Receives the messages of one frame, in the order in which they were sent. Nothing has checked
  // the content of the messages yet, or whether the sending peers are on store `from`.
  virtual void OnMessages(StoreId from, std::vector<Envelope> messages) = 0;

  // Reports messages to store `to` that were dropped, or that may be lost because the connection
  // broke while they were being sent. Called on the executor.
  virtual void OnUndelivered(StoreId to, std::vector<Undelivered> undelivered) = 0;

  // Reports that the last stream from store `from` has ended, after its last messages. Its process
  // may have ended, but only the connection may have broken.
  virtual void OnDisconnected(StoreId /*from*/) {}
};

struct Dependencies {
  Network& network;
  Resolver& resolver;
  Executor& executor;
  Clock& clock;
  Inbox& inbox;
  Random& random;
  // Gets the reason why a stream was refused, by this store or by another one. Called on any
  // thread, but not for each repetition. May be empty.
  std::function<void(const absl::Status& why)> on_refusal = {};
};

}  // namespace nokv::transport
