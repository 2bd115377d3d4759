// Remembers which clients are subscribed to which channels.
//
// PUBLISH sends a message to the subscribers of the channel, and to those of all patterns that
// match its name. Shard channels (SSUBSCRIBE, SPUBLISH) are separate from other channels and have
// no patterns.
//
// The gateways of a cluster tell each other how many subscribers each name has. So the numbers in
// replies include the subscribers at the other gateways.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::command {

enum class Topic : uint8_t { kChannel, kPattern, kShardChannel, kReadKey, kChangedKey, kNoKeys };

inline constexpr size_t kTopicKinds = 3;  // The other kinds are only for messages (outbox.h).

// The clients that get a message because of one subscription.
struct Receivers {
  bool is_by_pattern = false;
  std::string pattern = {};
  std::vector<uint64_t> clients = {};
};

class Subscriptions {
 public:
  // Limit for the subscriptions of one client.
  static constexpr size_t kPerClientMax = 100'000;

  // Returns false if the client already has this subscription.
  bool Add(uint64_t client, Topic kind, std::string_view name);

  // Returns false if the client has no such subscription.
  bool Remove(uint64_t client, Topic kind, std::string_view name);

  void RemoveClient(uint64_t client);

  // Removes everything.
  void Clear();

  // Returns the names of the client's subscriptions of this kind, oldest first.
  std::vector<std::string> NamesOf(uint64_t client, Topic kind) const;

  size_t CountOf(uint64_t client, Topic kind) const;

  // Counts the client's subscriptions of all kinds.
  size_t CountOf(uint64_t client) const;

  // Returns the memory for the client's subscriptions.
  size_t BytesOf(uint64_t client) const;

  // Returns how many names have subscribers.
  size_t names(Topic kind) const { return audiences_[Index(kind)].size(); }

  bool empty() const {
    return audiences_[0].empty() && audiences_[1].empty() && audiences_[2].empty();
  }

  // Returns the names that have subscribers, sorted.
  std::vector<std::string_view> Names(Topic kind) const;

  size_t SubscribersOf(Topic kind, std::string_view name) const;

  // Counts the subscriptions that get a message to this channel. One client can have several.
  size_t CountReceivers(Topic kind, std::string_view channel) const;

  // Returns this gateway's clients that get a message to this channel. Those of the channel itself
  // come before those of patterns.
  std::vector<Receivers> ReceiversOf(Topic kind, std::string_view channel) const;

  // --- For the other gateways of a cluster.

  struct Name {
    Topic kind = Topic::kChannel;
    std::string text;
  };

  // Counts the subscribers that are clients of this gateway.
  size_t OwnSubscribersOf(const Name& name) const;

  // Returns all names with subscribers at this gateway.
  std::vector<Name> OwnNames() const;

  // If true, TakeChanges() returns changes.
  void set_notes_changes(bool notes_changes);

  // Returns the names whose number of subscribers at this gateway has changed since the last call.
  // A name can occur several times.
  std::vector<Name> TakeChanges() { return std::exchange(changes_, {}); }

  // Sets the number of subscribers that another gateway has. If it has more than kPerPeerMax names,
  // the others are ignored.
  void SetElsewhere(uint64_t gateway, const Name& name, size_t subscribers);

  // Forgets the numbers of another gateway.
  void RemoveGateway(uint64_t gateway);

  // Sets whether another gateway gets the messages of this one. Otherwise its subscribers don't
  // count, because no message reaches them.
  void SetIsFollower(uint64_t gateway, bool is_follower);

 private:
  static constexpr size_t kPerPeerMax = 1'000'000;

  // For a client, the value of a name grows with each subscription, which gives their order. For a
  // gateway, it is the number of subscribers.
  using Ordered = absl::btree_map<std::string, uint64_t, std::less<>>;

  struct Client {
    std::array<Ordered, kTopicKinds> names;
    size_t bytes = 0;
  };

  struct Audience {
    std::vector<uint64_t> clients;
    size_t elsewhere = 0;  // Subscribers at other gateways that get the messages of this one.

    size_t size() const { return clients.size() + elsewhere; }
  };

  using Audiences = absl::btree_map<std::string, Audience, std::less<>>;

  static size_t Index(Topic kind) { return static_cast<size_t>(kind); }

  void RemoveReceiver(uint64_t client, Topic kind, std::string_view name);
  void NoteChange(Topic kind, std::string_view name);
  void AddElsewhere(Topic kind, std::string_view name, size_t change);

  struct Gateway {
    bool is_follower = false;
    std::array<Ordered, kTopicKinds> names;
  };

  absl::flat_hash_map<uint64_t, Client> subscribers_;
  std::array<Audiences, kTopicKinds> audiences_;  // By name; never empty ones.
  uint64_t next_ = 0;
  absl::flat_hash_map<uint64_t, Gateway> gateways_;  // The other gateways, by ID.
  bool notes_changes_ = false;
  std::vector<Name> changes_;
};

}  // namespace nokv::command
