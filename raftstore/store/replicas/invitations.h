// Messages to peers that this store doesn't have.
//
// A leader's or a candidate's message *invites* the store to copy the region from the sender.
// Candidates count because a store that has missed a split may be needed to elect the child's first
// leader.
//
// Usually a split is about to create the peer. So the last request for a vote is kept, and the new
// peer answers it. Otherwise the child would have no leader until an election timeout.
//
// Thread-safety: none.
#pragma once

#include "raftstore/transport/envelope.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace nokv::store {

class Invitations {
 public:
  static constexpr size_t kRegionsMax = 4'096;

  struct VoteRequest {
    StoreId from = 0;
    transport::Envelope envelope = {};
  };

  // Ignores other kinds of messages, and further regions above `kRegionsMax`.
  void Note(StoreId from, const transport::Envelope& envelope, uint64_t now_nanos);

  // Forgets the region. Returns the request that its peer should answer.
  std::optional<VoteRequest> Take(RegionId region);

  // Forgets old messages: a sender that still needs the peer repeats them.
  void Expire(uint64_t now_nanos);

  bool Has(RegionId region) const { return by_region_.contains(region); }

  // The stores to copy from.
  std::map<RegionId, StoreId> Sources() const;

  // The regions whose last invitation came from a leader.
  std::vector<RegionId> FromLeaders() const;

 private:
  struct Invitation {
    StoreId from = 0;
    uint64_t nanos = 0;
    std::optional<VoteRequest> vote = {};
  };

  std::map<RegionId, Invitation> by_region_;
};

}  // namespace nokv::store
