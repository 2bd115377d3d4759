#include "gateway/clients/tracking.h"

#include <algorithm>
#include <utility>

namespace nokv::command {
namespace {

constexpr size_t kKeyBytes = 100;  // The memory for a key without its name and readers.

size_t BytesFor(std::string_view key) { return kKeyBytes + key.size(); }

}  // namespace

const Tracking::Client* Tracking::Find(uint64_t client) const {
  const auto found = clients_.find(client);
  return found == clients_.end() ? nullptr : &found->second;
}

void Tracking::Start(uint64_t client, const TrackingOptions& options,
                     std::span<const std::string_view> prefixes) {
  Client& started = clients_[client];
  started.options = options;
  started.has_broken_redirect = false;
  for (const std::string_view prefix : prefixes) {
    started.prefixes.emplace(prefix);
    audiences_[std::string(prefix)].clients.insert(client);
  }
}

// Doesn't search for the keys that the client has read. They are dropped when they change.
void Tracking::Stop(uint64_t client) {
  const auto found = clients_.find(client);
  if (found == clients_.end()) return;
  for (const std::string& prefix : found->second.prefixes) {
    const auto audience = audiences_.find(prefix);
    audience->second.clients.erase(client);
    if (audience->second.clients.empty()) audiences_.erase(audience);
  }
  clients_.erase(found);
  if (is_on()) return;
  readers_.clear();
  items_ = bytes_ = 0;
}

void Tracking::ForgetCachingWord(uint64_t client) {
  const auto found = clients_.find(client);
  if (found != clients_.end()) found->second.has_caching_word = false;
}

bool Tracking::RemembersReadsOf(uint64_t client) const {
  const Client* const found = Find(client);
  if (found == nullptr || found->options.is_broadcast) return false;
  if (found->options.is_opt_in) return found->has_caching_word;
  return !found->options.is_opt_out || !found->has_caching_word;
}

void Tracking::NoteRead(uint64_t client, std::string_view key) {
  const auto [entry, is_new] = readers_.try_emplace(std::string(key));
  if (is_new) bytes_ += BytesFor(key);
  Readers& readers = entry->second;
  auto place = std::lower_bound(readers.begin(), readers.end(), client);
  if (place != readers.end() && *place == client) return;
  if (readers.size() == readers.capacity()) {
    // Before the list of readers grows, drop clients that no longer track keys.
    const size_t gone =
        std::erase_if(readers, [&](uint64_t reader) { return !clients_.contains(reader); });
    items_ -= gone;
    bytes_ -= gone * sizeof(uint64_t);
    place = std::lower_bound(readers.begin(), readers.end(), client);
  }
  readers.insert(place, client);
  ++items_;
  bytes_ += sizeof(uint64_t);
}

std::vector<Invalidation> Tracking::NoteChange(std::string_view key, uint64_t changed_by) {
  if (!audiences_.empty()) {
    const size_t longest = std::min(key.size(), kPrefixBytesMax);
    for (size_t size = 0; size <= longest; ++size) {
      const auto audience = audiences_.find(key.substr(0, size));
      if (audience == audiences_.end()) continue;
      const auto [change, is_new] =
          audience->second.changes.try_emplace(std::string(key), changed_by);
      if (change->second != changed_by) change->second = 0;
    }
  }
  const auto entry = readers_.find(key);
  if (entry == readers_.end()) return {};
  return Forget(entry, changed_by);
}

std::vector<Invalidation> Tracking::Forget(Table::iterator entry, uint64_t changed_by) {
  std::vector<Invalidation> invalidations;
  for (const uint64_t reader : entry->second) {
    const Client* const client = Find(reader);
    const bool is_told = client != nullptr && !client->options.is_broadcast &&
                         (reader != changed_by || !client->options.skips_own);
    if (is_told) invalidations.push_back({.client = reader, .keys = {entry->first}});
  }
  items_ -= entry->second.size();
  bytes_ -= BytesFor(entry->first) + entry->second.size() * sizeof(uint64_t);
  readers_.erase(entry);
  return invalidations;
}

std::vector<Invalidation> Tracking::TakeBroadcasts() {
  std::vector<Invalidation> invalidations;
  for (auto& [prefix, audience] : audiences_) {
    if (audience.changes.empty()) continue;
    for (const uint64_t client : audience.clients) {
      const bool skips_own = clients_.at(client).options.skips_own;
      Invalidation invalidation{.client = client, .keys = {}};
      for (const auto& [key, changed_by] : audience.changes) {
        if (!skips_own || changed_by != client) invalidation.keys.push_back(key);
      }
      if (!invalidation.keys.empty()) invalidations.push_back(std::move(invalidation));
    }
    audience.changes.clear();
  }
  return invalidations;
}

std::vector<uint64_t> Tracking::Clear() {
  readers_.clear();
  items_ = bytes_ = 0;
  std::vector<uint64_t> clients;
  for (const auto& [id, client] : clients_) clients.push_back(id);
  return clients;
}

std::vector<Invalidation> Tracking::Evict() {
  auto entry = readers_.upper_bound(evicted_);
  if (entry == readers_.end()) entry = readers_.begin();
  evicted_ = entry->first;
  return Forget(entry, 0);
}

}  // namespace nokv::command
