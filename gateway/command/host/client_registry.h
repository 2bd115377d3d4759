// The connected clients, and what they wait for.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/pause.h"
#include "gateway/clients/session.h"
#include "gateway/clients/waiters.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace nokv::command {

struct ClientRegistry {
  std::map<uint64_t, Session*> sessions;  // By id.
  Waiters waiters;
  Pause pause;
  std::set<uint64_t> monitors;         // The clients of MONITOR.
  std::vector<uint64_t> killed;        // The server disconnects these clients after the batch.
  size_t reply_bytes = 0;              // Size of the replies of all batches that are not done.
  size_t reply_room_bytes = SIZE_MAX;  // With more `reply_bytes`, large replies need a turn.

  // Starts a transfer for a client that sleeps, and wakes it afterwards.
  std::function<void(uint64_t client, std::shared_ptr<Transfer>)> start_transfer;
};

}  // namespace nokv::command
