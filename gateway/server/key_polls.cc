#include "gateway/server/key_polls.h"

#include "gateway/backend/key_encoding.h"

#include <algorithm>
#include <utility>

namespace nokv::server {

size_t KeyPolls::GroupOf(const command::WaitedKey& key) {
  return backend::SlotOf(key.key) * kGroups / backend::kSlots;
}

void KeyPolls::Watch(backend::Backend& backend, const command::WaitedKey& key) {
  if (watched_.size() >= kKeysMax || watched_.contains(key)) return;
  const auto hint = std::make_shared<backend::KeyHint>([this, key](bool is_watched) {
    const auto found = watched_.find(key);
    if (found == watched_.end()) return;
    found->second.gets_hints = is_watched;
    found->second.due_ms = 0;
    if (is_watched) groups_[GroupOf(key)].hinted.insert(key);
  });
  watched_[key].hint = hint;
  backend.HintChanges(key.database, key.key, hint);
}

void KeyPolls::ReadAgain(const command::WaitedKey& key) {
  if (const auto found = watched_.find(key); found != watched_.end()) found->second.due_ms = 0;
}

bool KeyPolls::HasHints(const command::Waiters& waiters) const {
  if (watched_.empty()) return false;
  const auto is_running = [&](const command::WaitedKey& key) { return waiters.IsRunning(key); };
  return std::any_of(groups_.begin(), groups_.end(), [&](const Group& group) {
    return !group.is_open && !std::all_of(group.hinted.begin(), group.hinted.end(), is_running);
  });
}

bool KeyPolls::TakeIfDue(const command::WaitedKey& key, uint64_t now_ms) {
  const auto found = watched_.find(key);
  if (found == watched_.end() || !found->second.gets_hints) return true;
  if (now_ms < found->second.due_ms) return false;
  // All slow polls fall on the same moments, so that they share requests.
  found->second.due_ms = (now_ms / kWatchedPeriodMs + 1) * kWatchedPeriodMs;
  return true;
}

void KeyPolls::DropUnused(const command::Waiters& waiters) {
  std::erase_if(watched_, [&](const auto& watched) {
    const command::WaitedKey& key = watched.first;
    if (waiters.HasQueue(key) || waiters.IsRunning(key)) return false;
    groups_[GroupOf(key)].hinted.erase(key);
    return true;
  });
}

std::vector<KeyPolls::Poll> KeyPolls::TakeDue(command::Waiters& waiters, uint64_t now_ms) {
  std::array<std::vector<command::WaitedKey>, kGroups> due;
  if (now_ms >= last_ms_ + kPeriodMs) {
    if (now_ms / 1000 != last_ms_ / 1000) DropUnused(waiters);
    last_ms_ = now_ms;
    for (command::WaitedKey& key : waiters.NextKeys(kKeysMax)) {
      const size_t group = GroupOf(key);
      if (groups_[group].is_open || !TakeIfDue(key, now_ms)) continue;
      groups_[group].hinted.erase(key);
      due[group].push_back(std::move(key));
    }
  }
  std::vector<Poll> polls;
  for (size_t i = 0; i < kGroups; ++i) {
    if (groups_[i].is_open) continue;
    std::erase_if(groups_[i].hinted, [&](const command::WaitedKey& key) {
      // A read would now find the element of the running client, and wake another one in vain.
      if (waiters.IsRunning(key)) return false;
      if (waiters.HasQueue(key) && TakeIfDue(key, now_ms)) due[i].push_back(key);
      return true;
    });
    if (due[i].empty()) continue;
    groups_[i].is_open = true;
    polls.push_back({.group = i, .keys = std::move(due[i])});
  }
  return polls;
}

}  // namespace nokv::server
