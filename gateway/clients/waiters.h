// Remembers the clients that wait for keys, because BLPOP or a similar command has found no
// elements.
//
// A waiting client *sleeps* until it is woken. Then its command runs again from the beginning. If
// it still finds nothing, the client sleeps again and keeps its position in the queue. So commands
// need no special code for this.
//
// Clients are woken in the order of their arrival, one for each added element. If a woken client
// leaves elements, the next one is woken. A sleeping client costs no time.
//
// Each entry of a stream is for all clients that wait in XREAD, and for one of each consumer group.
// When a stream or a group ends, all clients that wait for it are woken, because XREADGROUP then
// replies with an error.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/turns.h"
#include "gateway/clients/waited_key.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::command {

// Why a wait ended without an element.
enum class WaitEnd : uint8_t { kNone, kTimeout, kError };

class Waiters {
 public:
  // Puts the client to sleep. `deadline_ms` is a time of Host::now_ms(), or 0 for none. A client
  // that was woken before keeps its position and its deadline.
  void Sleep(uint64_t client, uint64_t deadline_ms, std::vector<WaitedKey> keys);

  // Removes the client, if it waits. If it was woken and may have left elements, wakes the next
  // client.
  void Remove(uint64_t client, bool may_leave_elements = true);

  // Wakes the clients for `count` new elements of the key.
  void Wake(int database, std::string_view key, size_t count);

  // Wakes the clients for one new element of this key and type, and in this group.
  void Wake(const WaitedKey& key) { WakeFirst(key, 1); }

  // The same, but if clients run for the key, only when they are done. The element may be theirs,
  // and the more clients run in vain, the sooner one of them takes an element out of turn.
  void WakeAfterTurn(const WaitedKey& key);

  // Wakes all clients that wait for a stream at this key.
  void WakeForStreamEnd(int database, std::string_view key);

  // Wakes the first client of each key, and all clients that wait for streams.
  void WakeAll();

  // Notes that a command may have added up to `count` elements to the key. When its batch is done,
  // WakeNoted() wakes the clients that wait for them.
  void NoteAdded(int database, std::string_view key, size_t count);

  // Notes that a command may have removed a stream at this key, or one of its groups.
  void NoteStreamEnd(int database, std::string_view key);

  // Notes that a command may have added an element to any key, or removed any stream.
  void NoteAddedAnywhere() { is_added_anywhere_ = true; }

  void WakeNoted();

  // Ends the client's wait. Returns false if it neither sleeps nor is held.
  bool Interrupt(uint64_t client, WaitEnd end);

  // Ends the waits, turns and holds whose deadlines have passed.
  void Expire(uint64_t now_ms);

  std::optional<uint64_t> next_deadline_ms() const;

  // Returns the clients that were woken since the last call, in the order of their arrival.
  std::vector<uint64_t> TakeWoken();

  // If batches overlap, call this with the result of TakeWoken(). Returns the clients that may run
  // now. The others are held (turns.h), and TakeWoken() returns them again later.
  std::vector<uint64_t> BeginTurns(std::vector<uint64_t> woken, uint64_t now_ms);

  // A held client that sleeps again, and the earlier one that was woken in its place.
  struct Replacement {
    uint64_t held;
    uint64_t earlier;
  };

  // Returns the replacements since the last call.
  std::vector<Replacement> TakeReplacements() { return std::exchange(replacements_, {}); }

  bool has_woken() const { return !woken_.empty(); }

  bool empty() const { return waiters_.empty(); }

  size_t size() const { return waiters_.size(); }

  // True from the first Sleep() to Remove(), also while the client's command runs again.
  bool Has(uint64_t client) const { return waiters_.contains(client); }

  WaitEnd EndOf(uint64_t client) const;

  // Returns true if the woken client may take an element away from others.
  bool MayTake(uint64_t client) const;

  // Returns true if a stream has changed since the last call, which finds changes by other
  // gateways. `state` is a hash of the stream, or 0 if there is none.
  bool HasChanged(const WaitedKey& key, uint64_t state, uint64_t now_ms = 0);

  // Returns true if HasChanged() has found a change of the stream at this time or later.
  bool WasChangedSince(const WaitedKey& key, uint64_t since_ms) const;

  // True if woken clients run for this key.
  bool IsRunning(const WaitedKey& key) const { return turns_.IsRunning(key); }

  // True if a held client waits for this key. It will read the key soon.
  bool HasHeld(const WaitedKey& key) const { return turns_.HasHeld(key); }

  // True if clients wait for this key, and their commands don't run now.
  bool HasQueue(const WaitedKey& key) const { return sleepers_.contains(key) || HasHeld(key); }

  // Returns up to `keys_max` keys with sleeping clients. The next call continues after them.
  std::vector<WaitedKey> NextKeys(size_t keys_max);

 private:
  struct Waiter {
    uint64_t ticket = 0;  // Increases in the order of arrival.
    uint64_t deadline_ms = 0;
    std::vector<WaitedKey> keys = {};
    bool is_asleep = false;
    // A client is held only once after each sleep, because one of its keys may always be busy.
    bool may_be_held = true;
    WaitEnd end = WaitEnd::kNone;
  };

  // A change of a key that may end the wait of clients.
  struct Change {
    size_t added = 0;
    bool has_ended = false;
  };

  struct StreamState {
    uint64_t hash = 0;
    uint64_t changed_ms = 0;
  };

  static constexpr size_t kNotedKeysMax = 10'000;  // If there are more, every key counts as noted.

  Change* NoteChange(int database, std::string_view key);
  std::vector<WaitedKey> StreamWaits(int database, std::string_view key) const;
  void WakeFirst(const WaitedKey& key, size_t count);
  void WakeClient(uint64_t client, Waiter& waiter);
  void PutToSleep(uint64_t client, Waiter& waiter);
  void EndTurn(uint64_t client);
  void Release(uint64_t client, const WaitedKey& key);

  std::unordered_map<uint64_t, Waiter> waiters_;                // By client.
  std::map<WaitedKey, std::map<uint64_t, uint64_t>> sleepers_;  // Clients by ticket.
  std::set<std::pair<uint64_t, uint64_t>> deadlines_;           // Of sleeping clients.
  std::map<uint64_t, uint64_t> woken_;                          // Clients by ticket.
  std::map<std::pair<int, std::string>, Change> changes_;       // By database and key.
  std::map<WaitedKey, StreamState> states_;                     // For HasChanged().
  Turns turns_;
  std::vector<Replacement> replacements_;
  bool is_added_anywhere_ = false;
  uint64_t next_ticket_ = 1;
  WaitedKey last_returned_;  // Returned last by NextKeys().
};

}  // namespace nokv::command
