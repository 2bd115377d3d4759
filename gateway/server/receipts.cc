#include "gateway/server/receipts.h"

#include "gateway/command/host/peer_state.h"

#include <algorithm>
#include <utility>

namespace nokv::server {
namespace {

constexpr uint64_t kRepeatMs = 3000;  // Many clients send a command again after this time.
constexpr uint64_t kReplyMs = 2800;

// A batch that was not done within kRepeatMs has a more patient client, or none.
bool MustReply(const Receipts::Request& request, uint64_t now_ms) {
  return now_ms >= request.began_ms + kReplyMs && request.sent_ms < request.began_ms + kRepeatMs;
}

}  // namespace

void Receipts::SetAlive(uint64_t gateway, bool is_alive, uint64_t now_ms) {
  gateways_[gateway].is_alive = is_alive;
  NoteAbsence(gateway, now_ms);
}

void Receipts::NoteAbsence(uint64_t gateway, uint64_t now_ms) {
  Gateway& other = gateways_.at(gateway);
  if (other.client != 0) return;
  other.late_ms = std::min(other.late_ms, now_ms + command::kPeersWaitMs);
  if (!other.is_alive) gateways_.erase(gateway);
}

// A new gateway has no subscribers before it follows, so it has lost nothing.
void Receipts::AddFollower(const Follower& follower) {
  Gateway& other = gateways_[follower.gateway];
  other = {.is_alive = other.is_alive,
           .client = follower.client,
           .has_followed = true,
           .confirmed = requests_,
           .lost = other.has_followed ? requests_ : 0};
}

void Receipts::RemoveFollower(const Follower& follower, uint64_t now_ms) {
  const auto found = gateways_.find(follower.gateway);
  if (found == gateways_.end() || found->second.client != follower.client) return;
  found->second.client = 0;
  NoteAbsence(follower.gateway, now_ms);
}

void Receipts::Confirm(const Follower& follower, uint64_t count) {
  const auto found = gateways_.find(follower.gateway);
  if (count == 0 || found == gateways_.end() || found->second.client != follower.client) return;
  Gateway& other = found->second;
  other.confirmed += std::exchange(other.confirms, true) ? count : count - 1;
  other.late_ms = kNever;
}

Receipts::Outcome Receipts::OutcomeOf(const Request& request, uint64_t now_ms) {
  bool is_in_doubt = false;
  for (auto& [id, other] : gateways_) {
    if (!other.is_alive) continue;
    is_in_doubt |= request.number <= other.lost;
    if (request.number <= other.confirmed || (other.client != 0 && !other.confirms)) continue;
    if (now_ms < std::min(other.late_ms, request.sent_ms + command::kPeersWaitMs)) {
      return MustReply(request, now_ms) ? Outcome::kInDoubt : Outcome::kPending;
    }
    other.late_ms = now_ms;
    is_in_doubt = true;
  }
  return is_in_doubt ? Outcome::kInDoubt : Outcome::kConfirmed;
}

bool Receipts::AllFollow() const {
  return std::ranges::all_of(gateways_, [](const auto& item) { return item.second.client != 0; });
}

std::optional<uint64_t> Receipts::FindUnreached(uint64_t now_ms) const {
  for (const auto& [id, other] : gateways_) {
    if (other.client == 0 && now_ms >= other.late_ms) return id;
  }
  return std::nullopt;
}

}  // namespace nokv::server
