// The settings of the gateway, most of which CONFIG reads and changes.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/types/stream_nodes.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace nokv::command {

struct Configuration {
  Configuration();

  // The format of hashes with expiring fields in dumps and RDB files.
  const std::string& rdb_dialect() const { return settings.at("rdb-dialect"); }

  // Idle time after which TCP keepalive probes a connection; 0 means never.
  int keepalive_seconds() const;

  std::map<std::string, std::string, std::less<>> settings;  // For CONFIG; names in lower case.
  types::NodeLimits node_limits;                             // As in `settings`.
  uint32_t event_classes = 0;     // As notify-keyspace-events in `settings` (event_classes.h).
  std::string password;           // This gateway's own one for the user `default`, or empty.
  std::string sentinel_password;  // If empty, the sentinel port is open to all.
  std::string durability = "L1";
  uint64_t idle_timeout_ms = 0;  // As `timeout` in `settings`; 0: idle clients stay.

  // Turns the sync after each write on or off. Null if that can't be changed.
  std::function<void(bool)> sync_writes;
  // Requests a sync before the replies of the running batch. Null if each write is always synced.
  std::function<void()> request_sync;
};

}  // namespace nokv::command
