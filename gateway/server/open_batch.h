// Commands that the backend runs together, and their clients.
//
// An embedded database runs one batch at a time, with the commands of all clients. On a cluster
// each client has its own batch.
//
// Thread-safety: none.
#pragma once

#include "gateway/command/host.h"
#include "gateway/server/client_batch.h"
#include "gateway/server/receipts.h"

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::server {

struct OpenBatch {
  OpenBatch(command::Host& host, size_t reply_bytes_max) : commands(host, reply_bytes_max) {}

  ClientBatch commands;
  std::vector<uint64_t> clients = {};
  size_t bytes = 0;  // Size of the commands.
  uint64_t started_nanos = 0;
  bool is_done = false;            // Its commands have ended, and their reads are being tracked.
  Receipts::Request request = {};  // The replies wait until the other gateways have confirmed it.
  std::optional<size_t> poll_group = {};  // If set, reads this group of keys (key_polls.h).
  std::list<std::unique_ptr<OpenBatch>>::iterator place = {};  // In Server::open_.
};

}  // namespace nokv::server
