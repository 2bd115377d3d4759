// The writes that a transaction keeps in memory until its commit. The transaction's own reads see
// them.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "percolator/client/client.h"
#include "percolator/client/commit.h"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

class WriteBuffer {
 public:
  // Put(), Insert(), Delete() and Lock() combine the new mutation with the key's earlier one. If
  // the transaction would exceed its limits, they return InvalidArgument and leave the buffer
  // unchanged.
  absl::Status Put(std::string_view key, std::string_view value, uint64_t expiry_ms);

  // AlreadyExists if this transaction has put the key.
  absl::Status Insert(std::string_view key, std::string_view value, uint64_t expiry_ms);

  absl::Status Delete(std::string_view key);

  // Makes the commit fail if another transaction has changed the key since the snapshot.
  absl::Status Lock(std::string_view key);

  // Finds the value that the transaction's own reads see. The outer optional is unset if the
  // transaction has not changed the key. The inner one is unset if the transaction has deleted the
  // key.
  std::optional<std::optional<std::string_view>> Find(std::string_view key) const;

  // Merges the transaction's own writes into a page that was scanned for `request`. Rows beyond
  // `rows_max` are left to the next page.
  void Merge(const ScanRequest& request, ScanPage& page) const;

  bool Contains(std::string_view key) const { return mutations_.contains(key); }

  bool empty() const { return mutations_.empty(); }

  size_t size() const { return mutations_.size(); }

  size_t bytes() const { return bytes_; }

  // The smallest key. The buffer must not be empty.
  const std::string& primary() const { return mutations_.begin()->first; }

  std::vector<Mutation> Take();

 private:
  using Mutations = std::map<std::string, Mutation, std::less<>>;

  absl::Status Set(Mutation mutation);
  const Mutation* FindMutation(std::string_view key) const;

  Mutations mutations_;
  size_t bytes_ = 0;  // Total size of keys and values.
};

}  // namespace nokv::client
