// Keeps woken clients in their order if batches overlap, as they do on a cluster.
//
// A woken client may read its key just before an element is added, and find nothing. That element
// wakes the next client, which would take it out of turn. So a woken client is *held* while clients
// that were woken earlier still run for one of its keys. When those are done, the ones that found
// nothing run again before it (waiters.h).
//
// Thread-safety: none.
#pragma once

#include "gateway/command/waited_key.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::command {

class Turns {
 public:
  // After this time, others no longer wait for a client that runs. It may read its replies slowly,
  // or wait for a region without a leader.
  static constexpr uint64_t kMsMax = 1000;

  // The clients that were held for a key, for which no client runs any more.
  struct Released {
    WaitedKey key;
    std::vector<uint64_t> clients;
  };

  // True if clients run for this key, and others should wait for them.
  bool IsBusy(const WaitedKey& key, uint64_t now_ms) const;

  // Holds the client if one of the keys is busy, but not beyond `deadline_ms` unless that is 0.
  bool Hold(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms,
            uint64_t deadline_ms);

  // Call this when the command of a client begins to run.
  void Begin(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms);

  // Forgets the client, whether it runs or is held.
  std::vector<Released> End(uint64_t client);

  // Ends the holds whose time has passed, and returns their clients.
  std::vector<uint64_t> TakeLate(uint64_t now_ms);

  std::optional<uint64_t> next_deadline_ms() const;

  bool HasHeld(const WaitedKey& key) const;

 private:
  struct Turn {
    size_t running = 0;
    uint64_t busy_until_ms = 0;
    std::set<uint64_t> held = {};
  };

  using ByKey = std::map<WaitedKey, Turn>;

  struct Held {
    ByKey::iterator turn;
    uint64_t until_ms;
  };

  void EndHold(uint64_t client);

  ByKey turns_;  // Only keys for which clients run.
  std::unordered_map<uint64_t, std::vector<ByKey::iterator>> running_;  // By client.
  std::unordered_map<uint64_t, Held> held_;                             // By client.
  std::set<std::pair<uint64_t, uint64_t>> deadlines_;                   // Of held clients.
};

}  // namespace nokv::command
