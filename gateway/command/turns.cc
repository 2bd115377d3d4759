#include "gateway/command/turns.h"

#include <algorithm>

namespace nokv::command {

bool Turns::IsBusy(const WaitedKey& key, uint64_t now_ms) const {
  const auto turn = turns_.find(key);
  return turn != turns_.end() && now_ms < turn->second.busy_until_ms;
}

bool Turns::Hold(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms,
                 uint64_t deadline_ms) {
  for (const WaitedKey& key : keys) {
    if (!IsBusy(key, now_ms)) continue;
    const auto turn = turns_.find(key);
    const uint64_t until_ms =
        std::min(turn->second.busy_until_ms, deadline_ms == 0 ? UINT64_MAX : deadline_ms);
    turn->second.held.insert(client);
    held_[client] = {turn, until_ms};
    deadlines_.insert({until_ms, client});
    return true;
  }
  return false;
}

void Turns::Begin(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms) {
  for (const WaitedKey& key : keys) {
    if (key.is_shared()) continue;
    const ByKey::iterator turn = turns_.try_emplace(key).first;
    if (turn->second.running++ == 0) turn->second.busy_until_ms = now_ms + kMsMax;
    running_[client].push_back(turn);
  }
}

std::vector<Turns::Released> Turns::End(uint64_t client) {
  EndHold(client);
  std::vector<Released> released;
  const auto ended = running_.extract(client);
  if (ended.empty()) return released;
  for (const ByKey::iterator& turn : ended.mapped()) {
    if (--turn->second.running > 0) continue;
    const std::vector<uint64_t> held(turn->second.held.begin(), turn->second.held.end());
    for (const uint64_t other : held) EndHold(other);
    if (!held.empty()) released.push_back({turn->first, held});
    turns_.erase(turn);
  }
  return released;
}

void Turns::EndHold(uint64_t client) {
  const auto ended = held_.extract(client);
  if (ended.empty()) return;
  ended.mapped().turn->second.held.erase(client);
  deadlines_.erase({ended.mapped().until_ms, client});
}

std::vector<uint64_t> Turns::TakeLate(uint64_t now_ms) {
  std::vector<uint64_t> late;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    late.push_back(deadlines_.begin()->second);
    EndHold(late.back());
  }
  return late;
}

std::optional<uint64_t> Turns::next_deadline_ms() const {
  return deadlines_.empty() ? std::nullopt : std::optional(deadlines_.begin()->first);
}

bool Turns::HasHeld(const WaitedKey& key) const {
  const auto turn = turns_.find(key);
  return turn != turns_.end() && !turn->second.held.empty();
}

}  // namespace nokv::command
