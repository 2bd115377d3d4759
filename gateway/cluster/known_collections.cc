#include "gateway/cluster/known_collections.h"

#include "gateway/cluster/injected_fault.h"
#include "gateway/cluster/stored_object.h"

#include <utility>

namespace nokv::cluster {
namespace {

constexpr size_t kKnownBytesMax = 16 << 20;
constexpr size_t kKnownKeyBytes = 256;  // An estimate of the memory for a key, without its bytes.

}  // namespace

backend::Collection KnownCollections::Guess(const std::string& key) const {
  if (known_.empty()) return {};
  const auto found = known_.find(key);
  return found == known_.end() ? backend::Collection() : found->second.collection;
}

void KnownCollections::Note(const std::string& key, const backend::Collection& collection) {
  if (Guess(key) == collection) return;
  if (const auto found = known_.find(key); found != known_.end()) {
    Release(found->second);
    TakeObject(key);
    known_.erase(found);
    bytes_ -= kKnownKeyBytes + key.size();
  }
  if (!collection) return;
  MakeRoom(kKnownKeyBytes + key.size());
  known_[key].collection = collection;
  bytes_ += kKnownKeyBytes + key.size();
}

void KnownCollections::KeepCache(const std::string& key, mvcc::Timestamp version, Cache cache) {
  const size_t bytes = cache->bytes();
  MakeRoom(bytes);
  const auto found = known_.find(key);
  if (found == known_.end()) return;
  Known& known = found->second;
  Release(known);
  known.version = version;
  known.cache = std::move(cache);
  known.cache_bytes = bytes;
  bytes_ += bytes;
  ++caches_;
}

KnownCollections::Cache KnownCollections::TakeCache(const std::string& key,
                                                    const client::Value& stored) {
  const auto found = known_.find(key);
  if (found == known_.end() || found->second.cache == nullptr) return nullptr;
  Known& known = found->second;
  Cache cache = Release(known);
  const bool is_same = known.version == stored.commit || Injected(Fault::kCacheOutlivesVersion);
  // A large commit may have copied the records to another collection.
  return is_same && known.collection == CollectionIn(stored) ? std::move(cache) : nullptr;
}

void KnownCollections::KeepObject(const std::string& key, client::Value object) {
  TakeObject(key);
  MakeRoom(object.bytes.size());
  const auto found = known_.find(key);
  if (found == known_.end()) return;
  bytes_ += object.bytes.size();
  found->second.object = std::move(object);
}

std::optional<client::Value> KnownCollections::TakeObject(const std::string& key) {
  const auto found = known_.find(key);
  if (found == known_.end()) return std::nullopt;
  std::optional<client::Value> object = std::exchange(found->second.object, std::nullopt);
  if (object) bytes_ -= object->bytes.size();
  return object;
}

KnownCollections::Cache KnownCollections::Release(Known& known) {
  bytes_ -= std::exchange(known.cache_bytes, 0);
  if (known.cache != nullptr) --caches_;
  return std::move(known.cache);
}

// Forgets everything if the room is too small. Busy keys are soon known again.
void KnownCollections::MakeRoom(size_t bytes) {
  if (bytes_ + bytes <= kKnownBytesMax) return;
  known_.clear();
  bytes_ = caches_ = 0;
}

}  // namespace nokv::cluster
