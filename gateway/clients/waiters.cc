#include "gateway/clients/waiters.h"

#include <algorithm>
#include <functional>

namespace nokv::command {

void Waiters::Sleep(uint64_t client, uint64_t deadline_ms, std::vector<WaitedKey> keys) {
  const auto [found, is_new] = waiters_.try_emplace(client);
  Waiter& waiter = found->second;
  if (is_new) {
    waiter.ticket = next_ticket_++;
    waiter.deadline_ms = deadline_ms;
  }
  waiter.keys = std::move(keys);
  PutToSleep(client, waiter);
  EndTurn(client);
}

void Waiters::PutToSleep(uint64_t client, Waiter& waiter) {
  waiter.is_asleep = true;
  waiter.may_be_held = true;
  for (const WaitedKey& key : waiter.keys) sleepers_[key][waiter.ticket] = client;
  if (waiter.deadline_ms != 0) deadlines_.insert({waiter.deadline_ms, client});
}

void Waiters::Remove(uint64_t client, bool may_leave_elements) {
  const auto found = waiters_.find(client);
  if (found == waiters_.end()) return;
  Waiter& waiter = found->second;
  const bool was_woken = !waiter.is_asleep;
  WakeClient(client, waiter);
  woken_.erase(waiter.ticket);
  const std::vector<WaitedKey> keys = std::move(waiter.keys);
  waiters_.erase(found);
  // A held client takes what is left. If one more were woken, the two would race for it.
  if (keys.size() == 1 && !turns_.IsHeld(client) && turns_.HasHeld(keys[0])) {
    may_leave_elements = false;
  }
  // A woken client took elements from one key, but other keys that it waited for may have some too.
  if (was_woken && (may_leave_elements || keys.size() > 1)) {
    for (const WaitedKey& key : keys) {
      if (!key.is_shared()) WakeFirst(key, 1);
    }
  }
  EndTurn(client);
}

void Waiters::EndTurn(uint64_t client) {
  for (auto& [key, released, was_changed] : turns_.End(client)) {
    if (was_changed && released.empty()) WakeFirst(key, 1);
    // The last ones to arrive are the first to give way.
    std::ranges::sort(released, std::greater(),
                      [this](uint64_t other) { return waiters_.at(other).ticket; });
    for (const uint64_t other : released) Release(other, key);
  }
}

// Lets a client run that was held for `key`, or an earlier sleeper in its place. If both ran for
// one element, the one whose read is answered first would get it.
void Waiters::Release(uint64_t client, const WaitedKey& key) {
  Waiter& held = waiters_.at(client);
  const auto found = sleepers_.find(key);
  if (found != sleepers_.end() && found->second.begin()->first < held.ticket) {
    const uint64_t first = found->second.begin()->second;
    Waiter& earlier = waiters_.at(first);
    earlier.may_be_held = false;
    WakeFirst(key, 1);
    // The held client may sleep again only if the earlier one reads all of its keys.
    if (held.keys.size() == 1 || held.keys == earlier.keys) {
      replacements_.push_back({.held = client, .earlier = first});
      return PutToSleep(client, held);
    }
  }
  woken_[held.ticket] = client;
}

std::vector<uint64_t> Waiters::BeginTurns(std::vector<uint64_t> woken, uint64_t now_ms) {
  std::erase_if(woken, [&](uint64_t client) {
    Waiter& waiter = waiters_.at(client);
    return std::exchange(waiter.may_be_held, false) && MayTake(client) &&
           turns_.Hold(client, waiter.keys, now_ms, waiter.deadline_ms);
  });
  for (const uint64_t client : woken) {
    if (MayTake(client)) turns_.Begin(client, waiters_.at(client).keys, now_ms);
  }
  return woken;
}

void Waiters::WakeAfterTurn(const WaitedKey& key) {
  if (!turns_.NoteChange(key)) WakeFirst(key, 1);
}

void Waiters::WakeFirst(const WaitedKey& key, size_t count) {
  if (key.is_shared()) count = SIZE_MAX;
  for (; count > 0; --count) {
    const auto found = sleepers_.find(key);
    if (found == sleepers_.end()) return;
    const uint64_t client = found->second.begin()->second;
    WakeClient(client, waiters_.at(client));
    turns_.ForgetChange(key);  // This client will see it.
  }
}

void Waiters::WakeClient(uint64_t client, Waiter& waiter) {
  if (!waiter.is_asleep) return;
  waiter.is_asleep = false;
  for (const WaitedKey& key : waiter.keys) {
    const auto found = sleepers_.find(key);
    if (found == sleepers_.end()) continue;  // The client named the key twice.
    found->second.erase(waiter.ticket);
    if (found->second.empty()) sleepers_.erase(found);
  }
  deadlines_.erase({waiter.deadline_ms, client});
  woken_[waiter.ticket] = client;
}

void Waiters::Wake(int database, std::string_view key, size_t count) {
  using enum backend::ObjectType;
  for (const backend::ObjectType type : {kList, kSortedSet}) {
    WakeFirst({.database = database, .key = std::string(key), .type = type}, count);
  }
  for (const WaitedKey& wait : StreamWaits(database, key)) WakeFirst(wait, count);
}

void Waiters::WakeForStreamEnd(int database, std::string_view key) {
  for (const WaitedKey& wait : StreamWaits(database, key)) WakeFirst(wait, SIZE_MAX);
}

// Returns the stream at this key without a group, and with each group, as far as clients wait.
std::vector<WaitedKey> Waiters::StreamWaits(int database, std::string_view key) const {
  std::vector<WaitedKey> waits;
  const WaitedKey first{
      .database = database, .key = std::string(key), .type = backend::ObjectType::kStream};
  for (auto next = sleepers_.lower_bound(first); next != sleepers_.end(); ++next) {
    const WaitedKey& wait = next->first;
    if (wait.database != database || wait.key != key || wait.type != first.type) break;
    waits.push_back(wait);
  }
  return waits;
}

void Waiters::WakeAll() {
  std::vector<WaitedKey> keys;
  for (const auto& [key, clients] : sleepers_) keys.push_back(key);
  for (const WaitedKey& key : keys) {
    WakeFirst(key, key.type == backend::ObjectType::kStream ? SIZE_MAX : 1);
  }
}

// Returns null if too many keys are noted. Then every key counts as changed.
Waiters::Change* Waiters::NoteChange(int database, std::string_view key) {
  if (changes_.size() < kNotedKeysMax) return &changes_[{database, std::string(key)}];
  NoteAddedAnywhere();
  return nullptr;
}

void Waiters::NoteAdded(int database, std::string_view key, size_t count) {
  if (Change* const change = NoteChange(database, key)) change->added += count;
}

void Waiters::NoteStreamEnd(int database, std::string_view key) {
  if (Change* const change = NoteChange(database, key)) change->has_ended = true;
}

bool Waiters::HasChanged(const WaitedKey& key, uint64_t state, uint64_t now_ms) {
  const auto [found, is_new] = states_.try_emplace(key);
  const bool has_changed = is_new || found->second.hash != state;
  if (has_changed) found->second = {.hash = state, .changed_ms = now_ms};
  if (states_.size() > 2 * sleepers_.size() + 16) {
    std::erase_if(states_, [&](const auto& item) { return !sleepers_.contains(item.first); });
  }
  return has_changed;
}

bool Waiters::WasChangedSince(const WaitedKey& key, uint64_t since_ms) const {
  const auto found = states_.find(key);
  return found != states_.end() && found->second.changed_ms >= since_ms;
}

void Waiters::WakeNoted() {
  const auto changes = std::exchange(changes_, {});
  if (std::exchange(is_added_anywhere_, false)) WakeAll();
  if (sleepers_.empty()) return;
  for (const auto& [place, change] : changes) {
    Wake(place.first, place.second, change.added);
    if (change.has_ended) WakeForStreamEnd(place.first, place.second);
  }
}

bool Waiters::Interrupt(uint64_t client, WaitEnd end) {
  const auto found = waiters_.find(client);
  if (found == waiters_.end()) return false;
  Waiter& waiter = found->second;
  if (!waiter.is_asleep && !turns_.IsHeld(client)) return false;
  waiter.end = end;
  WakeClient(client, waiter);
  woken_[waiter.ticket] = client;
  EndTurn(client);
  return true;
}

void Waiters::Expire(uint64_t now_ms) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    Interrupt(deadlines_.begin()->second, WaitEnd::kTimeout);
  }
  while (const std::optional<uint64_t> client = turns_.Late(now_ms)) {
    if (turns_.IsHeld(*client)) woken_[waiters_.at(*client).ticket] = *client;
    EndTurn(*client);
  }
}

std::optional<uint64_t> Waiters::next_deadline_ms() const {
  const std::optional<uint64_t> of_turns = turns_.next_deadline_ms();
  if (deadlines_.empty()) return of_turns;
  return std::min(deadlines_.begin()->first, of_turns.value_or(UINT64_MAX));
}

std::vector<uint64_t> Waiters::TakeWoken() {
  std::vector<uint64_t> clients;
  for (const auto& [ticket, client] : woken_) clients.push_back(client);
  woken_.clear();
  return clients;
}

WaitEnd Waiters::EndOf(uint64_t client) const {
  const auto found = waiters_.find(client);
  return found == waiters_.end() ? WaitEnd::kNone : found->second.end;
}

bool Waiters::MayTake(uint64_t client) const {
  const auto found = waiters_.find(client);
  if (found == waiters_.end() || found->second.end != WaitEnd::kNone) return false;
  const std::vector<WaitedKey>& keys = found->second.keys;
  return std::any_of(keys.begin(), keys.end(),
                     [](const WaitedKey& key) { return !key.is_shared(); });
}

std::vector<WaitedKey> Waiters::NextKeys(size_t keys_max) {
  std::vector<WaitedKey> keys;
  auto next = sleepers_.upper_bound(last_returned_);
  const size_t count = std::min(keys_max, sleepers_.size());
  while (keys.size() < count) {
    if (next == sleepers_.end()) next = sleepers_.begin();
    keys.push_back((next++)->first);
  }
  if (!keys.empty()) last_returned_ = keys.back();
  return keys;
}

}  // namespace nokv::command
