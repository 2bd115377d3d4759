#include "gateway/clients/turns.h"

#include <algorithm>

namespace nokv::command {

Turns::Client& Turns::Add(uint64_t client, uint64_t until_ms) {
  deadlines_.insert({until_ms, client});
  return clients_[client] = {.until_ms = until_ms};
}

bool Turns::Hold(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms,
                 uint64_t deadline_ms) {
  const auto busy = std::ranges::find_if(keys, [this](const auto& key) { return IsRunning(key); });
  if (busy == keys.end()) return false;
  Client& held =
      Add(client, std::min(now_ms + kMsMax, deadline_ms == 0 ? UINT64_MAX : deadline_ms));
  const ByKey::iterator turn = turns_.find(*busy);
  turn->second.held.insert(client);
  held.held_by = turn;
  for (const WaitedKey& key : keys) held.held_keys.push_back(held_keys_.insert(key));
  return true;
}

void Turns::Begin(uint64_t client, std::span<const WaitedKey> keys, uint64_t now_ms) {
  Client& running = Add(client, now_ms + kMsMax);
  for (const WaitedKey& key : keys) {
    if (key.is_shared()) continue;
    running.running_for.push_back(turns_.try_emplace(key).first);
    ++running.running_for.back()->second.running;
  }
}

std::vector<Turns::Ended> Turns::End(uint64_t client) {
  std::vector<Ended> ended;
  const auto node = clients_.extract(client);
  if (node.empty()) return ended;
  const Client& gone = node.mapped();
  deadlines_.erase({gone.until_ms, client});
  if (gone.held_by) (*gone.held_by)->second.held.erase(client);
  for (const auto& key : gone.held_keys) held_keys_.erase(key);
  for (const ByKey::iterator& place : gone.running_for) {
    Turn& turn = place->second;
    if (--turn.running > 0) continue;
    ended.push_back({place->first, {turn.held.begin(), turn.held.end()}, turn.was_changed});
    for (const uint64_t held : ended.back().released) End(held);
    turns_.erase(place);
  }
  return ended;
}

bool Turns::NoteChange(const WaitedKey& key) {
  const auto turn = turns_.find(key);
  if (turn != turns_.end()) turn->second.was_changed = true;
  return turn != turns_.end();
}

void Turns::ForgetChange(const WaitedKey& key) {
  const auto turn = turns_.find(key);
  if (turn != turns_.end()) turn->second.was_changed = false;
}

std::optional<uint64_t> Turns::Late(uint64_t now_ms) const {
  if (deadlines_.empty() || deadlines_.begin()->first > now_ms) return std::nullopt;
  return deadlines_.begin()->second;
}

std::optional<uint64_t> Turns::next_deadline_ms() const {
  return deadlines_.empty() ? std::nullopt : std::optional(deadlines_.begin()->first);
}

bool Turns::IsHeld(uint64_t client) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && found->second.held_by.has_value();
}

}  // namespace nokv::command
