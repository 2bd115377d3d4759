// The values that MIGRATE sends to another server.
//
// The client of MIGRATE waits while a thread sends the values, so other clients don't. Then the
// command runs again and removes the keys from this server.
//
// Thread-safety: none. The sending thread owns it until the client is woken.
#pragma once

#include "gateway/backend/keyspace.h"

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::command {

struct Transfer {
  struct Value {
    std::string key;
    uint64_t lifetime_ms = 0;  // How long the value lives from now on; 0 for ever.
    std::string dump = {};     // The value as DUMP returns it.
    // The key was deleted here after its value was sent. So it must be deleted there, too.
    bool is_gone = false;
    backend::KeyStamp stamp = {};  // Shows whether the key changes meanwhile.
    bool is_done = false;          // The other server has confirmed it.
  };

  std::string host;
  std::string port;
  std::string database;
  std::optional<std::string> user = {};
  std::optional<std::string> password = {};
  bool replaces = false;    // Overwrites keys of the other server.
  uint64_t timeout_ms = 0;  // For each step of the connection.
  std::vector<Value> values = {};
  int repetitions = 0;  // How often values were sent again, because they had changed.

  // The error reply, unless the other server has confirmed everything.
  std::string error = {};

  std::atomic<bool> is_cancelled{false};  // The client doesn't wait any more.
};

}  // namespace nokv::command
