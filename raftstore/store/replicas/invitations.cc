#include "raftstore/store/replicas/invitations.h"

#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kInvitationNanos = 10'000'000'000;

}  // namespace

void Invitations::Note(StoreId from, const transport::Envelope& envelope, uint64_t now_nanos) {
  using Type = raft::MessageType;
  const raft::Message& message = envelope.message;
  const bool is_vote = (message.type == Type::kPreVote || message.type == Type::kVote) &&
                       message.entries.empty() && message.snapshot == nullptr;
  if (!is_vote && message.type != Type::kHeartbeat && message.type != Type::kAppend) return;
  if (by_region_.size() >= kRegionsMax && !by_region_.contains(envelope.region)) return;
  Invitation& invitation = by_region_[envelope.region];
  invitation.from = from;
  invitation.nanos = now_nanos;
  // A leader's message shows that the election is over.
  invitation.vote.reset();
  if (is_vote) invitation.vote = VoteRequest{.from = from, .envelope = envelope};
}

std::optional<Invitations::VoteRequest> Invitations::Take(RegionId region) {
  auto node = by_region_.extract(region);
  if (node.empty()) return std::nullopt;
  return std::move(node.mapped().vote);
}

void Invitations::Expire(uint64_t now_nanos) {
  std::erase_if(by_region_, [now_nanos](const auto& entry) {
    return now_nanos - entry.second.nanos > kInvitationNanos;
  });
}

std::map<RegionId, StoreId> Invitations::Sources() const {
  std::map<RegionId, StoreId> sources;
  for (const auto& [region, invitation] : by_region_) {
    sources.emplace_hint(sources.end(), region, invitation.from);
  }
  return sources;
}

std::vector<RegionId> Invitations::FromLeaders() const {
  std::vector<RegionId> regions;
  for (const auto& [region, invitation] : by_region_) {
    if (!invitation.vote.has_value()) regions.push_back(region);
  }
  return regions;
}

}  // namespace nokv::store
