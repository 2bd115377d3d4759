// Lets clients take turns at the memory for large commands and replies, in the order of their
// arrival. The input of a client without a turn stays in its socket.
//
// Invariant: all turns but the largest one fit into the limit. So one huge command keeps nobody
// out, and commands that grow can't wait for each other: the largest one may always go on.
//
// Nobody waits for a slow client. Its bytes then count only for `clients_bytes_max`.
//
// Thread-safety: none.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::server {

class BufferTurns {
 public:
  struct Need {
    size_t bytes = 0;
    size_t announced_bytes = 0;  // These may follow. Only a part of them is reserved.
  };

  // Returns the bytes that a client has sent and read so far, or nullopt if it waits for the
  // server.
  using Traffic = absl::FunctionRef<std::optional<uint64_t>(uint64_t client)>;

  explicit BufferTurns(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Begins or enlarges the client's turn. If this returns false, the client waits until Advance()
  // returns it.
  bool Ask(uint64_t client, const Need& need, uint64_t now_nanos);

  // Ends the client's turn or wait, if it has one.
  void Leave(uint64_t client);

  // Notes that a large command was done.
  void NoteProgress(uint64_t now_nanos) { moved_nanos_ = now_nanos; }

  // The time for which the client has waited since the queue last moved.
  uint64_t StalledNanos(uint64_t client) const;

  uint64_t WaitedNanos(uint64_t client) const {
    const Turn& turn = turns_.at(client);
    return turn.until_nanos - turn.since_nanos;
  }

  // Returns the clients whose wait has ended.
  std::vector<uint64_t> Advance(uint64_t now_nanos, Traffic traffic);

  bool has_waiters() const { return !waiters_.empty(); }

 private:
  struct Turn {
    uint64_t order = 0;
    size_t bytes = 0;
    size_t wanted_bytes = 0;
    size_t needed_bytes = 0;               // In the last Need.
    size_t slow_bytes = 0;                 // These no longer count.
    std::optional<uint64_t> traffic = {};  // At the last check.
    uint64_t since_nanos = 0;              // The start of its first wait,
    uint64_t until_nanos = 0;              // and the end of its last one.
  };

  bool TryGrant(uint64_t client, Turn& turn);
  void Resize(uint64_t client, Turn& turn, size_t bytes);
  void ExcuseSlowClients(Traffic traffic);

  const size_t bytes_max_;
  std::unordered_map<uint64_t, Turn> turns_;     // By client.
  std::map<uint64_t, uint64_t> waiters_;         // Clients by order.
  std::set<std::pair<size_t, uint64_t>> sizes_;  // Bytes above 0, and the client.
  size_t bytes_ = 0;
  uint64_t arrivals_ = 0;
  uint64_t moved_nanos_ = 0;
  uint64_t checked_nanos_ = 0;
};

}  // namespace nokv::server
