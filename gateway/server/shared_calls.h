// Receives the input of several connections, or sends their output, with one system call.
//
// This only saves calls. Whatever is left out here, a connection reads or sends by itself.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/server/connection.h"
#include "gateway/server/options.h"
#include "gateway/server/socket_calls.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace nokv::server {

class SharedCalls {
 public:
  static constexpr size_t kConnectionsMax = SocketCalls::kCallsMax;

  explicit SharedCalls(const ServerOptions& options);

  // False if each connection makes its own calls.
  bool is_available() const { return socket_calls_ != nullptr && socket_calls_->is_usable(); }

  // Call this before Connection::ReadCommands(). Reads from up to kConnectionsMax connections.
  void Receive(std::span<Connection* const> connections);

  // Call this before Connection::Flush(), for any number of connections.
  void Send(std::span<Connection* const> connections);

 private:
  // A connection with more input reads the rest by itself. Not a power of two, because the rooms
  // would compete for the same lines of the processor's cache.
  static constexpr size_t kRoomBytes = 4032;

  static constexpr size_t kCallsMin = 2;  // A single call is faster the ordinary way.

  void Add(Connection& connection, const std::optional<SocketCall>& call);
  void SendAdded();
  void Clear();

  const std::unique_ptr<SocketCalls> socket_calls_;
  std::vector<char> rooms_;
  std::vector<SocketCall> calls_;
  std::vector<Connection*> callers_;  // One for each of calls_.
};

}  // namespace nokv::server
