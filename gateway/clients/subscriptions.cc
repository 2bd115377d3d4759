#include "gateway/clients/subscriptions.h"

#include "gateway/text/words.h"

#include <algorithm>

namespace nokv::command {
namespace {

constexpr std::array kTopics = {Topic::kChannel, Topic::kPattern, Topic::kShardChannel};
constexpr size_t kSubscriptionBytes = 150;  // The memory for a subscription without its name.

size_t MemoryFor(std::string_view name) { return 2 * name.size() + kSubscriptionBytes; }

}  // namespace

bool Subscriptions::Add(uint64_t client, Topic kind, std::string_view name) {
  Client& subscriber = subscribers_[client];
  if (!subscriber.names[Index(kind)].try_emplace(std::string(name), next_).second) return false;
  ++next_;
  subscriber.bytes += MemoryFor(name);
  audiences_[Index(kind)][std::string(name)].clients.push_back(client);
  NoteChange(kind, name);
  return true;
}

bool Subscriptions::Remove(uint64_t client, Topic kind, std::string_view name) {
  const auto found = subscribers_.find(client);
  if (found == subscribers_.end()) return false;
  Client& subscriber = found->second;
  Ordered& names = subscriber.names[Index(kind)];
  const auto subscription = names.find(name);
  if (subscription == names.end()) return false;
  RemoveReceiver(client, kind, name);
  subscriber.bytes -= MemoryFor(name);
  names.erase(subscription);
  if (CountOf(client) == 0) subscribers_.erase(found);
  return true;
}

void Subscriptions::RemoveReceiver(uint64_t client, Topic kind, std::string_view name) {
  Audiences& audiences = audiences_[Index(kind)];
  const auto found = audiences.find(name);
  std::vector<uint64_t>& clients = found->second.clients;
  clients.erase(std::find(clients.begin(), clients.end(), client));
  if (found->second.size() == 0) audiences.erase(found);
  NoteChange(kind, name);
}

void Subscriptions::NoteChange(Topic kind, std::string_view name) {
  if (notes_changes_) changes_.push_back({.kind = kind, .text = std::string(name)});
}

void Subscriptions::RemoveClient(uint64_t client) {
  const auto found = subscribers_.find(client);
  if (found == subscribers_.end()) return;
  for (const Topic kind : kTopics) {
    for (const auto& [name, order] : found->second.names[Index(kind)]) {
      RemoveReceiver(client, kind, name);
    }
  }
  subscribers_.erase(found);
}

void Subscriptions::Clear() {
  subscribers_.clear();
  for (Audiences& audiences : audiences_) audiences.clear();
  gateways_.clear();
  changes_.clear();
}

std::vector<std::string> Subscriptions::NamesOf(uint64_t client, Topic kind) const {
  const auto found = subscribers_.find(client);
  if (found == subscribers_.end()) return {};
  std::vector<std::pair<uint64_t, std::string>> ordered;
  for (const auto& [name, order] : found->second.names[Index(kind)]) {
    ordered.emplace_back(order, name);
  }
  std::sort(ordered.begin(), ordered.end());
  std::vector<std::string> names;
  names.reserve(ordered.size());
  for (auto& [order, name] : ordered) names.push_back(std::move(name));
  return names;
}

size_t Subscriptions::CountOf(uint64_t client, Topic kind) const {
  const auto found = subscribers_.find(client);
  return found == subscribers_.end() ? 0 : found->second.names[Index(kind)].size();
}

size_t Subscriptions::CountOf(uint64_t client) const {
  const auto found = subscribers_.find(client);
  if (found == subscribers_.end()) return 0;
  size_t count = 0;
  for (const Ordered& names : found->second.names) count += names.size();
  return count;
}

size_t Subscriptions::BytesOf(uint64_t client) const {
  const auto found = subscribers_.find(client);
  return found == subscribers_.end() ? 0 : found->second.bytes;
}

std::vector<std::string_view> Subscriptions::Names(Topic kind) const {
  std::vector<std::string_view> names;
  for (const auto& [name, audience] : audiences_[Index(kind)]) names.push_back(name);
  return names;
}

size_t Subscriptions::SubscribersOf(Topic kind, std::string_view name) const {
  const Audiences& audiences = audiences_[Index(kind)];
  const auto found = audiences.find(name);
  return found == audiences.end() ? 0 : found->second.size();
}

size_t Subscriptions::CountReceivers(Topic kind, std::string_view channel) const {
  size_t count = SubscribersOf(kind, channel);
  if (kind != Topic::kChannel) return count;
  for (const auto& [pattern, audience] : audiences_[Index(Topic::kPattern)]) {
    if (GlobMatches(pattern, channel)) count += audience.size();
  }
  return count;
}

std::vector<Receivers> Subscriptions::ReceiversOf(Topic kind, std::string_view channel) const {
  std::vector<Receivers> receivers;
  const Audiences& audiences = audiences_[Index(kind)];
  const auto found = audiences.find(channel);
  if (found != audiences.end() && !found->second.clients.empty()) {
    receivers.push_back({.clients = found->second.clients});
  }
  if (kind != Topic::kChannel) return receivers;
  for (const auto& [pattern, audience] : audiences_[Index(Topic::kPattern)]) {
    if (audience.clients.empty() || !GlobMatches(pattern, channel)) continue;
    receivers.push_back({.is_by_pattern = true, .pattern = pattern, .clients = audience.clients});
  }
  return receivers;
}

size_t Subscriptions::OwnSubscribersOf(const Name& name) const {
  const Audiences& audiences = audiences_[Index(name.kind)];
  const auto found = audiences.find(name.text);
  return found == audiences.end() ? 0 : found->second.clients.size();
}

std::vector<Subscriptions::Name> Subscriptions::OwnNames() const {
  std::vector<Name> names;
  for (const Topic kind : kTopics) {
    for (const auto& [name, audience] : audiences_[Index(kind)]) {
      if (!audience.clients.empty()) names.push_back({.kind = kind, .text = name});
    }
  }
  return names;
}

void Subscriptions::set_notes_changes(bool notes_changes) {
  notes_changes_ = notes_changes;
  if (!notes_changes) changes_ = std::vector<Name>();
}

// `change` may be a negative number.
void Subscriptions::AddElsewhere(Topic kind, std::string_view name, size_t change) {
  Audiences& audiences = audiences_[Index(kind)];
  const auto audience = audiences.try_emplace(std::string(name)).first;
  audience->second.elsewhere += change;
  if (audience->second.size() == 0) audiences.erase(audience);
}

void Subscriptions::SetElsewhere(uint64_t gateway, const Name& name, size_t subscribers) {
  Gateway& other = gateways_[gateway];
  Ordered& counts = other.names[Index(name.kind)];
  const auto known = counts.find(name.text);
  const size_t before = known == counts.end() ? 0 : known->second;
  if (before == subscribers || (before == 0 && counts.size() >= kPerPeerMax)) return;
  if (subscribers == 0) {
    counts.erase(known);
  } else {
    counts[name.text] = subscribers;
  }
  if (other.is_follower) AddElsewhere(name.kind, name.text, subscribers - before);
}

void Subscriptions::RemoveGateway(uint64_t gateway) {
  const auto found = gateways_.find(gateway);
  if (found == gateways_.end()) return;
  const bool is_follower = found->second.is_follower;
  SetIsFollower(gateway, false);
  gateways_.erase(gateway);
  if (is_follower) SetIsFollower(gateway, true);
}

void Subscriptions::SetIsFollower(uint64_t gateway, bool is_follower) {
  Gateway& other = gateways_[gateway];
  if (other.is_follower == is_follower) return;
  other.is_follower = is_follower;
  for (const Topic kind : kTopics) {
    for (const auto& [name, subscribers] : other.names[Index(kind)]) {
      AddElsewhere(kind, name, is_follower ? subscribers : 0 - subscribers);
    }
  }
  const auto is_empty = [](const Ordered& names) { return names.empty(); };
  if (!is_follower && std::all_of(other.names.begin(), other.names.end(), is_empty)) {
    gateways_.erase(gateway);
  }
}

}  // namespace nokv::command
