#include "gateway/server/buffer_turns.h"

#include <algorithm>

namespace nokv::server {
namespace {

// A client that sends and reads less than this between two checks is slow.
constexpr uint64_t kSpeedCheckNanos = 200'000'000;
constexpr uint64_t kSpeedCheckBytes = 200 << 10;

}  // namespace

bool BufferTurns::Ask(uint64_t client, const Need& need, uint64_t now_nanos) {
  Turn& turn = turns_[client];
  if (turn.order == 0) turn.order = ++arrivals_;
  turn.needed_bytes = need.bytes;
  turn.wanted_bytes = turn.slow_bytes > 0
                          ? need.bytes - std::min(need.bytes, turn.slow_bytes)
                          : need.bytes + std::min(need.announced_bytes, bytes_max_ / 8);
  if (turn.wanted_bytes <= turn.bytes || TryGrant(client, turn)) return true;
  waiters_[turn.order] = client;
  if (turn.since_nanos == 0) turn.since_nanos = now_nanos;
  return false;
}

bool BufferTurns::TryGrant(uint64_t client, Turn& turn) {
  const auto [largest_bytes, largest] =
      sizes_.empty() ? std::pair<size_t, uint64_t>() : *sizes_.rbegin();
  const bool is_first = waiters_.empty() || turn.order <= waiters_.begin()->first;
  const bool fits = bytes_ - turn.bytes + std::min(turn.wanted_bytes, largest_bytes) <=
                    bytes_max_ + largest_bytes;
  if (client != largest && !(is_first && fits)) return false;
  Resize(client, turn, turn.wanted_bytes);
  return true;
}

void BufferTurns::Resize(uint64_t client, Turn& turn, size_t bytes) {
  sizes_.erase({turn.bytes, client});
  bytes_ += bytes - turn.bytes;
  turn.bytes = bytes;
  if (bytes > 0) sizes_.emplace(bytes, client);
}

void BufferTurns::Leave(uint64_t client) {
  const auto found = turns_.find(client);
  if (found == turns_.end()) return;
  Resize(client, found->second, 0);
  waiters_.erase(found->second.order);
  turns_.erase(found);
}

uint64_t BufferTurns::StalledNanos(uint64_t client) const {
  const Turn& turn = turns_.at(client);
  return turn.until_nanos - std::min(turn.until_nanos, std::max(turn.since_nanos, moved_nanos_));
}

std::vector<uint64_t> BufferTurns::Advance(uint64_t now_nanos, Traffic traffic) {
  if (now_nanos >= checked_nanos_ + kSpeedCheckNanos) {
    checked_nanos_ = now_nanos;
    ExcuseSlowClients(traffic);
  }
  std::vector<uint64_t> granted;
  const auto grant = [&](uint64_t client) {
    Turn& turn = turns_.at(client);
    if (!waiters_.contains(turn.order) || !TryGrant(client, turn)) return false;
    waiters_.erase(turn.order);
    turn.until_nanos = now_nanos;
    turn.traffic.reset();
    granted.push_back(client);
    return true;
  };
  if (!sizes_.empty()) grant(sizes_.rbegin()->second);
  while (!waiters_.empty() && grant(waiters_.begin()->second)) continue;
  return granted;
}

void BufferTurns::ExcuseSlowClients(Traffic traffic) {
  for (auto& [client, turn] : turns_) {
    if (turn.bytes == 0 || waiters_.contains(turn.order)) continue;
    const std::optional<uint64_t> bytes = traffic(client);
    if (!bytes) continue;
    const std::optional<uint64_t> before = std::exchange(turn.traffic, bytes);
    if (!before || *bytes >= *before + kSpeedCheckBytes) continue;
    turn.slow_bytes = turn.needed_bytes;
    Resize(client, turn, 0);
    moved_nanos_ = checked_nanos_;
  }
}

}  // namespace nokv::server
