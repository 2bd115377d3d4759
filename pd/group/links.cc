#include "pd/group/links.h"

#include "pd/group/membership_plan.h"
#include "pd/group/wire.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace nokv::pd {
namespace {

// The leader sends a heartbeat every 50 ms. If one is missing, a call finds out whether the leader
// has died.
constexpr uint64_t kLeaderSilenceMs = 70;
constexpr uint64_t kOtherSilenceMs = 250;
constexpr uint64_t kCallAgainMs = 50;
constexpr uint64_t kRunsMs = 1'000;
// Only a call shows that a link works in this direction.
constexpr uint64_t kTestLinkMs = 1'000;
constexpr uint64_t kUnreachableMs = 3'000;
// The clock of a dead member still counts, so that the median doesn't jump when a leader dies.
constexpr uint64_t kClockCountsMs = 60'000;

constexpr size_t kLinksMax = 4 * kMembersMax;
constexpr size_t kQueuedMessagesMax = 256;
constexpr uint64_t kQueuedBytesMax = 2 << 20;
// One more message may follow these bytes, if all of them fit into a call.
constexpr uint64_t kParcelBytesMax = 15 << 20;

bool IsCallDue(const Link& link, uint64_t silence_ms, uint64_t now_ms) {
  if (link.is_calling) return false;
  if (link.has_failed) return now_ms >= link.called_ms + kCallAgainMs;
  return !link.queue.empty() || !link.clock_offset_ms.has_value() ||
         now_ms >= link.heard_ms + silence_ms || now_ms >= link.called_ms + kTestLinkMs;
}

}  // namespace

bool Link::IsHeard(uint64_t now_ms) const { return now_ms < heard_ms + kRunsMs; }

void Links::Follow(const v1::Roster& roster, uint64_t now_ms) {
  std::erase_if(links_, [&roster](const auto& item) { return WasRemoved(roster, item.first); });
  for (const v1::Member& member : roster.members()) {
    if (member.id() == self_) continue;
    links_.try_emplace(
        member.id(), Link{.address = member.address(), .heard_ms = now_ms, .returned_ms = now_ms});
  }
}

bool Links::Hear(const v1::Parcel& parcel, uint64_t now_ms) {
  if (!links_.contains(parcel.from_id()) && links_.size() >= kLinksMax) return false;
  Link& link = links_[parcel.from_id()];
  if (link.address.empty()) link.address = parcel.from_address();
  // A member that gets no replies still calls once a second. That is no return.
  if (now_ms >= link.heard_ms + 2 * kRunsMs) {
    link.returned_ms = now_ms;
    link.failing_since_ms.reset();
  }
  link.heard_ms = now_ms;
  link.has_failed = false;
  link.clock_offset_ms = static_cast<int64_t>(parcel.clock_ms() - now_ms);
  link.applied = parcel.applied();
  link.write_ms = parcel.write_ms();
  link.security.reset();
  if (parcel.has_security()) link.security = parcel.security();
  link.scrub = parcel.has_scrub() ? std::optional(parcel.scrub()) : std::nullopt;
  link.health = parcel.has_health() ? std::optional(parcel.health()) : std::nullopt;
  return true;
}

bool Links::Queue(raft::Message message) {
  const auto at = links_.find(message.to);
  if (at == links_.end()) return false;
  Link& link = at->second;
  uint64_t bytes = link.queue_bytes;
  for (const raft::Entry& entry : message.entries) bytes += raft::SizeBytes(entry);
  const bool has_room = message.entries.empty() || link.queue_bytes == 0 ||
                        (link.queue_bytes < kQueuedBytesMax && bytes <= kParcelBytesMax);
  if (!has_room || link.queue.size() >= kQueuedMessagesMax) return false;
  link.queue_bytes = bytes;
  link.queue.push_back(std::move(message));
  return true;
}

std::vector<raft::PeerId> Links::BeginCalls(raft::PeerId leader, uint64_t now_ms) {
  std::vector<raft::PeerId> due;
  for (auto& [id, link] : links_) {
    if (!IsCallDue(link, id == leader ? kLeaderSilenceMs : kOtherSilenceMs, now_ms)) continue;
    link.is_calling = true;
    link.called_ms = now_ms;
    due.push_back(id);
  }
  return due;
}

void Links::EndCall(raft::PeerId id, bool has_failed) {
  const auto at = links_.find(id);
  if (at == links_.end()) return;
  Link& link = at->second;
  link.is_calling = false;
  link.is_reachable = !has_failed;
  if (!has_failed) return link.failing_since_ms.reset();
  if (!link.failing_since_ms) link.failing_since_ms = std::max(link.called_ms, link.returned_ms);
  link.has_failed = true;
  link.queue.clear();
  link.queue_bytes = 0;
}

void Links::Pack(v1::Parcel& parcel) {
  const auto at = links_.find(parcel.to_id());
  if (at == links_.end()) return;
  for (const raft::Message& message : at->second.queue) *parcel.add_messages() = ToWire(message);
  at->second.queue.clear();
  at->second.queue_bytes = 0;
}

std::set<raft::PeerId> Links::Running(uint64_t now_ms) const {
  std::set<raft::PeerId> running = {self_};
  for (const auto& [id, link] : links_) {
    if (!link.has_failed && link.IsHeard(now_ms)) running.insert(id);
  }
  return running;
}

bool Links::IsUnreachable(raft::PeerId id, uint64_t now_ms) const {
  const Link* const link = Find(id);
  return link != nullptr && now_ms >= link->failing_since_ms.value_or(now_ms) + kUnreachableMs;
}

bool Links::HasBrokenLink(uint64_t now_ms) const {
  for (const auto& [id, link] : links_) {
    if (IsUnreachable(id, now_ms)) return true;
    if (!link.health.has_value()) continue;
    const auto& missed = link.health->unreachable_ids();
    if (std::find(missed.begin(), missed.end(), self_) != missed.end()) return true;
  }
  return false;
}

bool Links::HasJustReturned(raft::PeerId id, uint64_t now_ms) const {
  const Link* const link = Find(id);
  return link != nullptr && now_ms < link->returned_ms + kUnreachableMs;
}

std::optional<int64_t> Links::MedianClock(const v1::Roster& roster, int64_t own_ms,
                                          std::optional<int64_t> last_ms, uint64_t now_ms) const {
  std::vector<int64_t> clocks;
  size_t voters = 0;
  for (const v1::Member& member : roster.members()) {
    if (member.is_learner()) continue;
    ++voters;
    if (member.id() == self_) clocks.push_back(own_ms);
    const Link* const link = Find(member.id());
    if (link == nullptr || !link->clock_offset_ms.has_value()) continue;
    if (now_ms < link->heard_ms + kClockCountsMs) clocks.push_back(*link->clock_offset_ms);
  }
  const size_t majority = voters / 2 + 1;
  if (clocks.size() < majority) return last_ms;
  std::sort(clocks.begin(), clocks.end());
  // A majority is at or after the first candidate, so a minority can't move it ahead.
  int64_t chosen = clocks[clocks.size() - majority];
  for (size_t i = clocks.size() - majority + 1; last_ms.has_value() && i < majority; ++i) {
    if (std::abs(clocks[i] - *last_ms) < std::abs(chosen - *last_ms)) chosen = clocks[i];
  }
  return chosen;
}

const Link* Links::Find(raft::PeerId id) const {
  const auto at = links_.find(id);
  return at == links_.end() ? nullptr : &at->second;
}

}  // namespace nokv::pd
