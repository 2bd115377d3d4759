// Remembers what a serializable transaction has read: keys and ranges. Very many of them are
// joined to fewer ranges.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/commit.h"
#include "percolator/client/write_buffer.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

class ReadSet {
 public:
  void AddKey(std::string_view key, bool has_expiry);
  void AddRange(KeyRange range);

  // Moves the reads into `request`. Leaves out keys that the transaction also writes, because the
  // prewrite checks them. Keys with an expiry stay, because the prewrite does not check expiry.
  void MoveTo(const WriteBuffer& writes, CommitRequest& request);

 private:
  void Shrink();

  std::map<std::string, bool, std::less<>> keys_;  // Whether the value had an expiry.
  std::vector<KeyRange> ranges_;
};

}  // namespace nokv::client
