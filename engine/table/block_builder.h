// Builds the content of one data block.
//
// Thread-safety: none.
#pragma once

#include "engine/table/entry.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::table {

class BlockBuilder {
 public:
  // Add entries in the order of CompareVersions. `shared` is the length of the prefix that the key
  // shares with the previous key, which may be in the previous block.
  void Add(const Entry& entry, size_t shared);

  // The content's size after adding `entry`, or a little more.
  size_t SizeWith(const Entry& entry, size_t shared) const;

  size_t size_bytes() const { return entries_bytes_ + (restarts_.size() + 1) * sizeof(uint32_t); }

  bool empty() const { return entries_bytes_ == 0; }

  // Returns the content and leaves an empty builder.
  std::string Finish();

 private:
  bool AtRestart() const;

  std::string content_;  // The entries, then room for more.
  size_t entries_bytes_ = 0;
  std::vector<uint32_t> restarts_;
  int since_restart_ = 0;
};

}  // namespace nokv::table
