#include "gateway/backend/collection_caches.h"

#include <utility>

namespace nokv::backend {

void CollectionCaches::Begin() {
  if (!is_written_) {
    entries_.clear();
    used_.clear();
    bytes_ = 0;
  }
  is_written_ = false;
  for (const Collection& collection : used_) {
    Entry& entry = entries_[collection];
    bytes_ -= entry.bytes;
    entry.bytes = sizeof(Entry) + (entry.cache == nullptr ? 0 : entry.cache->bytes());
    bytes_ += entry.bytes;
  }
  // First drop the caches that the last batch didn't use. If the rest is still too large, drop all.
  if (bytes_ > kBytesMax) Forget([](const Entry& entry) { return !entry.is_used; });
  if (bytes_ > kBytesMax) Forget([](const Entry&) { return true; });
  for (const Collection& collection : std::exchange(used_, {})) {
    const auto entry = entries_.find(collection);
    if (entry != entries_.end()) entry->second.is_used = false;
  }
}

void CollectionCaches::Forget(absl::FunctionRef<bool(const Entry&)> is_chosen) {
  absl::erase_if(entries_, [&](const auto& item) {
    if (!is_chosen(item.second)) return false;
    bytes_ -= item.second.bytes;
    return true;
  });
}

std::unique_ptr<CollectionCache>* CollectionCaches::Of(const Collection& collection) {
  Entry& entry = entries_[collection];
  if (!entry.is_used) used_.push_back(collection);
  entry.is_used = true;
  return &entry.cache;
}

bool CollectionCaches::IsUsed(const Collection& collection) const {
  const auto found = entries_.find(collection);
  return found != entries_.end() && found->second.is_used;
}

absl::Status CollectionCaches::Finish(Keyspace& keyspace) {
  absl::Status status;
  for (const Collection& collection : used_) {
    status.Update(Finish(keyspace, collection));
    // On a cluster, Cancelled means that data must be fetched first. Go on with the other
    // collections, so that one request fetches the data for all.
    if (!status.ok() && !absl::IsCancelled(status)) break;
  }
  return status;
}

absl::Status CollectionCaches::Finish(Keyspace& keyspace, const Collection& collection) {
  const auto found = entries_.find(collection);
  if (found == entries_.end() || found->second.cache == nullptr) return absl::OkStatus();
  return found->second.cache->Finish(keyspace);
}

}  // namespace nokv::backend
