// Owns the caches of collections (CollectionCache), and limits their size.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/keyspace.h"

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <cstddef>
#include <memory>
#include <vector>

namespace nokv::backend {

class CollectionCaches {
 public:
  // Begins a batch. If the last batch was not written, this drops all caches, because they include
  // its changes. If the caches are too large, it drops those that the last batch didn't use.
  void Begin();

  // See Keyspace::CacheOf().
  std::unique_ptr<CollectionCache>* Of(const Collection& collection);

  // Returns true if this batch has called Of() for the collection.
  bool IsUsed(const Collection& collection) const;

  // Stores the collected changes of all collections, or of one.
  absl::Status Finish(Keyspace& keyspace);
  absl::Status Finish(Keyspace& keyspace, const Collection& collection);

  // Call this when the batch is written, or needs no write.
  void NoteWritten() { is_written_ = true; }

 private:
  static constexpr size_t kBytesMax = 16 << 20;

  struct Entry {
    std::unique_ptr<CollectionCache> cache;
    size_t bytes = 0;  // At the end of the last batch that used it.
    bool is_used = false;
  };

  void Forget(absl::FunctionRef<bool(const Entry&)> is_chosen);

  absl::flat_hash_map<Collection, Entry> entries_;
  std::vector<Collection> used_;  // In this batch.
  size_t bytes_ = 0;
  bool is_written_ = true;
};

}  // namespace nokv::backend
