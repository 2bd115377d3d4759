// Limits the open connections of a port, so that files and outgoing connections find descriptors.
//
// gRPC doesn't tell when it closes a socket. So the limit remembers each descriptor with the inode
// of its socket. Only when they seem too many does it check which ones are still the same.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/port_state.h"
#include "lib/net/socket/socket.h"

#include <cstddef>
#include <cstdint>
#include <unordered_map>

namespace nokv::net {

class ConnectionLimit {
 public:
  explicit ConnectionLimit(Clock& clock) : clock_(clock) {}

  // Counts the socket until this descriptor is closed.
  void Add(const Descriptor& socket);

  // After false, the port is full until a call returns true.
  bool HasRoom(size_t connections_max);

  bool is_full() const { return state_.is_full(); }

 private:
  Clock& clock_;
  std::unordered_map<int, uint64_t> inodes_;  // By descriptor.
  uint64_t next_count_nanos_ = 0;
  PortState state_;
};

}  // namespace nokv::net
