// Knows whether the other gateways have got the messages and invalidations of this one.
//
// After each batch with such news, this gateway sends its followers a numbered *request*. A
// follower confirms it when it has passed the news on to its clients (peer_links.h). The replies of
// the batch wait until each gateway that is alive has confirmed the request.
//
// A gateway is *late* if it has not confirmed, or not followed, for kPeersWaitMs. Nobody waits for
// it any more until it answers again. A batch also stops waiting before its client would repeat
// the commands.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

namespace nokv::server {

class Receipts {
 public:
  enum class Outcome : uint8_t { kPending, kConfirmed, kInDoubt };

  struct Request {
    uint64_t number = 0;  // 0: there is none.
    uint64_t sent_ms = 0;
    uint64_t began_ms = 0;  // When its batch began.
  };

  // The connection through which a gateway follows this one.
  struct Follower {
    uint64_t gateway = 0;
    uint64_t client = 0;
  };

  void SetAlive(uint64_t gateway, bool is_alive, uint64_t now_ms);

  // The follower's first confirmation belongs to no request. It shows that the follower confirms at
  // all: older programs don't, so nobody waits for them.
  void AddFollower(const Follower& follower);
  void RemoveFollower(const Follower& follower, uint64_t now_ms);
  void Confirm(const Follower& follower, uint64_t count);

  Request NewRequest(uint64_t now_ms) {
    return {.number = ++requests_, .sent_ms = now_ms, .began_ms = now_ms};
  }

  Outcome OutcomeOf(const Request& request, uint64_t now_ms);

  // True if each gateway that is alive follows this one.
  bool AllFollow() const;

  // Returns a gateway that is alive and late, and doesn't follow this one.
  std::optional<uint64_t> FindUnreached(uint64_t now_ms) const;

 private:
  static constexpr uint64_t kNever = UINT64_MAX;

  struct Gateway {
    bool is_alive = false;
    uint64_t client = 0;  // 0: it doesn't follow now.
    bool has_followed = false;
    bool confirms = false;
    uint64_t confirmed = 0;  // The number of the last request that it has confirmed.
    uint64_t lost = 0;       // Requests up to this one went to a connection that has ended.
    uint64_t late_ms = kNever;
  };

  void NoteAbsence(uint64_t gateway, uint64_t now_ms);

  std::map<uint64_t, Gateway> gateways_;  // By ID. Each one is alive or follows.
  uint64_t requests_ = 0;
};

}  // namespace nokv::server
