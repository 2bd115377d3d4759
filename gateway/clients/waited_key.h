// Names what a client waits for in BLPOP or a similar command.
//
// Thread-safety: a value.
#pragma once

#include "gateway/backend/keyspace.h"

#include <optional>
#include <string>
#include <tuple>

namespace nokv::command {

// The key and the type for which a client waits. A list at the key doesn't wake a client that waits
// for a sorted set.
struct WaitedKey {
  int database = 0;
  std::string key;
  backend::ObjectType type = backend::ObjectType::kList;
  std::optional<std::string> group = {};  // The consumer group, in XREADGROUP.

  // True for XREAD, which leaves the entries for other clients.
  bool is_shared() const { return type == backend::ObjectType::kStream && !group; }

  friend bool operator==(const WaitedKey&, const WaitedKey&) = default;

  friend bool operator<(const WaitedKey& a, const WaitedKey& b) {
    return std::tie(a.database, a.key, a.type, a.group) <
           std::tie(b.database, b.key, b.type, b.group);
  }
};

}  // namespace nokv::command
