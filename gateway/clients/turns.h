// Keeps woken clients in their order if batches overlap, as they do on a cluster.
//
// A woken client may read its key just before an element is added, and find nothing. That element
// wakes the next client, which would take it out of turn. So a woken client is *held* while clients
// that were woken earlier still run for one of its keys. When those are done, the ones that found
// nothing run again in its place (waiters.h).
//
// Thread-safety: none.
#pragma once

#include "gateway/clients/waited_key.h"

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
  // No turn and no hold lasts longer. A client that runs may read its replies slowly, or wait for a
  // region without a leader.
  static constexpr uint64_t kMsMax = 1000;

  // A key for which no client runs any more.
  struct Ended {
    WaitedKey key;
    std::vector<uint64_t> released;  // The clients that were held for it.
    bool was_changed;                // See NoteChange().
  };

  // Holds the client if others run for one of its keys, but not beyond `deadline_ms`, unless that
  // is 0.
  bool Hold(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms,
            uint64_t deadline_ms);

  // Call this when the command of a client begins to run.
  void Begin(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms);

  // Forgets the client, whether it runs or is held.
  std::vector<Ended> End(uint64_t client);

  // Notes a change that the running clients may have missed. Returns false if none runs for `key`.
  bool NoteChange(const WaitedKey& key);

  void ForgetChange(const WaitedKey& key);

  // Returns a client whose turn or hold has lasted too long. Call End() for it.
  std::optional<uint64_t> Late(uint64_t now_ms) const;

  std::optional<uint64_t> next_deadline_ms() const;

  bool IsRunning(const WaitedKey& key) const { return turns_.contains(key); }

  bool IsHeld(uint64_t client) const;

  // True if a held client waits for this key, among others.
  bool HasHeld(const WaitedKey& key) const { return held_keys_.contains(key); }

 private:
  struct Turn {
    size_t running = 0;
    bool was_changed = false;
    std::set<uint64_t> held = {};
  };

  using ByKey = std::map<WaitedKey, Turn>;

  struct Client {
    uint64_t until_ms = 0;
    std::vector<ByKey::iterator> running_for = {};
    std::optional<ByKey::iterator> held_by = {};
    std::vector<std::multiset<WaitedKey>::iterator> held_keys = {};
  };

  Client& Add(uint64_t client, uint64_t until_ms);

  ByKey turns_;                         // The keys for which clients run.
  std::multiset<WaitedKey> held_keys_;  // All keys of the held clients.
  std::unordered_map<uint64_t, Client> clients_;
  std::set<std::pair<uint64_t, uint64_t>> deadlines_;  // With their clients.
};

}  // namespace nokv::command
