// Remembers the large values that commands have lately used, so that the next ones need fewer
// requests.
//
// The collection of a key is only a guess. With it, a transaction asks for the named members
// together with the object. A wrong guess costs some needless reads.
//
// A cache (backend::CollectionCache) belongs to one version of the object. A change of records
// also writes a new version. So a transaction that finds the same version in its snapshot would
// find the same records there too.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/keyspace.h"
#include "percolator/client/client.h"

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

namespace nokv::cluster {

class KnownCollections {
 public:
  using Cache = std::unique_ptr<backend::CollectionCache>;

  // The ID is 0 if no collection is known.
  backend::Collection Guess(const std::string& key) const;

  // An ID of 0 means that the key has no large value.
  void Note(const std::string& key, const backend::Collection& collection);

  // Call this after Note(). The cache must match the stored records of the object's `version`.
  void KeepCache(const std::string& key, mvcc::Timestamp version, Cache cache);

  // Returns null unless the cache belongs to `stored`, which is the key's value in a snapshot.
  Cache TakeCache(const std::string& key, const client::Value& stored);

  // Call this after Note(). The object is a guess of the key's next read.
  void KeepObject(const std::string& key, client::Value object);

  // Forgets the object, and returns it.
  std::optional<client::Value> TakeObject(const std::string& key);

  bool has_caches() const { return caches_ > 0; }

 private:
  struct Known {
    backend::Collection collection = {};
    mvcc::Timestamp version = {};
    Cache cache = {};
    size_t cache_bytes = 0;
    std::optional<client::Value> object = {};
  };

  Cache Release(Known& known);
  void MakeRoom(size_t bytes);

  absl::flat_hash_map<std::string, Known> known_;
  size_t bytes_ = 0;
  size_t caches_ = 0;
};

}  // namespace nokv::cluster
