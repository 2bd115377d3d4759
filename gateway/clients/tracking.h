// Implements client-side caching (CLIENT TRACKING): tells clients when keys that they have read
// change.
//
// The server remembers the keys that a client reads. When such a key changes, the client gets one
// message, and the server forgets the key. In broadcast mode the server remembers no keys: the
// client gets a message for every changed key that begins with one of its prefixes. As in Redis,
// equal keys of different databases are not distinguished.
//
// Commands add the keys that they read and change to the outbox (outbox.h). When their batch is
// done, Server passes these messages on to this class, in order (gateway/server/invalidations.cc).
//
// The memory is limited. If there are too many keys, the server forgets some, and tells their
// clients that they have changed.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

struct TrackingOptions {
  bool is_broadcast = false;
  bool is_opt_in = false;   // Remembers only reads after CLIENT CACHING YES.
  bool is_opt_out = false;  // Remembers no reads after CLIENT CACHING NO.
  bool skips_own = false;   // The client gets no messages for its own changes.
  uint64_t redirect = 0;    // The client that gets the messages; 0: the client itself.
};

// Tells a client to drop its copies of these keys.
struct Invalidation {
  uint64_t client = 0;
  std::vector<std::string> keys;
};

class Tracking {
 public:
  using Prefixes = absl::btree_set<std::string, std::less<>>;

  static constexpr size_t kPrefixesMax = 1000;     // For each client.
  static constexpr size_t kPrefixBytesMax = 1024;  // For each prefix.

  struct Client {
    TrackingOptions options;
    Prefixes prefixes = {};            // In broadcast mode.
    bool has_caching_word = false;     // The last command was CLIENT CACHING.
    bool has_broken_redirect = false;  // The receiver of the messages has disconnected.
  };

  // Returns true if any client tracks keys. Otherwise no keys need to be noted.
  bool is_on() const { return !clients_.empty(); }

  size_t clients() const { return clients_.size(); }

  size_t keys() const { return readers_.size(); }

  // Returns how many pairs of a key and a client are remembered.
  size_t items() const { return items_; }

  size_t prefixes() const { return audiences_.size(); }

  // Returns null if the client doesn't track keys.
  const Client* Find(uint64_t client) const;

  // Replaces the options, and adds the prefixes to those that the client has.
  void Start(uint64_t client, const TrackingOptions& options,
             std::span<const std::string_view> prefixes);

  void Stop(uint64_t client);

  void NoteCachingWord(uint64_t client) { clients_.at(client).has_caching_word = true; }

  // Call this after each command except CLIENT, and only outside of MULTI.
  void ForgetCachingWord(uint64_t client);

  void NoteBrokenRedirect(uint64_t client) { clients_.at(client).has_broken_redirect = true; }

  bool IsBroadcast(uint64_t client) const {
    const Client* const found = Find(client);
    return found != nullptr && found->options.is_broadcast;
  }

  // Returns true if the keys that the client's next command reads must be remembered.
  bool RemembersReadsOf(uint64_t client) const;

  void NoteRead(uint64_t client, std::string_view key);

  // Returns one message for each client that has read the key. Clients in broadcast mode get theirs
  // from TakeBroadcasts(). `changed_by` is the client that has changed the key, or 0, for example
  // if the key has expired.
  std::vector<Invalidation> NoteChange(std::string_view key, uint64_t changed_by);

  // Returns the messages for clients in broadcast mode, about all changes since the last call.
  std::vector<Invalidation> TakeBroadcasts();

  // Forgets all keys. Returns all tracking clients, because they must drop all of their copies.
  std::vector<uint64_t> Clear();

  // Limits the number of remembered keys; 0 removes this limit. The memory is always limited.
  void set_keys_max(size_t keys_max) { keys_max_ = keys_max; }

  // True if Evict() must be called.
  bool is_full() const {
    return (keys_max_ != 0 && readers_.size() > keys_max_) || bytes_ > kBytesMax;
  }

  // Forgets one key. Returns the messages for the clients that have read it.
  std::vector<Invalidation> Evict();

 private:
  static constexpr size_t kBytesMax = 512 << 20;

  using Readers = std::vector<uint64_t>;  // Client IDs in ascending order.
  using Table = absl::btree_map<std::string, Readers, std::less<>>;

  struct Audience {
    absl::btree_set<uint64_t> clients;
    // The changed keys, and the client that has changed each; 0 if there were several.
    absl::btree_map<std::string, uint64_t, std::less<>> changes = {};
  };

  std::vector<Invalidation> Forget(Table::iterator entry, uint64_t changed_by);

  absl::btree_map<uint64_t, Client> clients_;
  Table readers_;  // By key.
  size_t items_ = 0;
  size_t bytes_ = 0;  // The memory for `readers_`, estimated.
  size_t keys_max_ = 1'000'000;
  std::string evicted_;  // The last evicted key. Eviction continues after it.
  absl::btree_map<std::string, Audience, std::less<>> audiences_;  // By prefix.
};

}  // namespace nokv::command
