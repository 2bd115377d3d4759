// The state that this gateway shares with the other gateways of its cluster.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <cstdint>
#include <string>

namespace nokv::command {

struct PeerState {
  uint64_t gateway_id = 0;     // Identifies this gateway in its cluster.
  std::string token;           // Sent by gateways that want messages; empty without a cluster.
  bool has_followers = false;  // Other gateways get the messages of this one.
  uint32_t event_classes = 0;  // The keyspace events that other gateways want (event_classes.h).

  // For Tracking.
  bool track_keys = false;  // Another gateway wants to know which keys change here.
  bool misses_changes =
      false;  // Another gateway doesn't tell this one yet which keys change there.
};

}  // namespace nokv::command
