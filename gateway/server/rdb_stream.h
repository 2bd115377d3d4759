// Sends an RDB file as the reply to SYNC, while it is being made:
//
//   reply = "$EOF:" mark "\r\n" file mark      mark: 40 random characters
//         | "-ERR " text "\r\n"                if there is no snapshot
//
// The sender waits while the socket is full, so a slow reader costs no memory. After a failure the
// connection ends without the second mark, and so the reader knows that its file is incomplete.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "gateway/backend/backend.h"
#include "gateway/rdb/rdb_writer.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace nokv::server {

class TlsFilter;

struct RdbStream {
  int socket = -1;                      // Doesn't block.
  std::shared_ptr<TlsFilter> tls = {};  // Null for plain text.
  std::string unsent = {};              // Earlier replies.
  command::RdbContent content = {};
  uint64_t stall_ms_max = 0;  // The stream fails if the reader takes nothing for this long.
};

// Closes the socket before it returns.
absl::Status SendRdb(const RdbStream& stream, backend::Backend& backend, Clock& clock,
                     const std::atomic<bool>& is_cancelled);

}  // namespace nokv::server
