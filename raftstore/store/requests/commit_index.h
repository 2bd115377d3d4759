// Finds the commits of hot keys by their start timestamps.
//
// A blind write must know whether it has committed before. Its record can be any version above its
// start, which may be many seconds old. With this index, the store reads each version of a hot key
// once, and not once for each write.
//
// A key gets new commits only above its newest one. So the index learns from the records alone, and
// stays true when regions change their leaders or boundaries.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/key_past.h"
#include "percolator/mvcc/version_walk.h"

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace nokv::store {

class CommitIndex {
 public:
  explicit CommitIndex(size_t bytes_max = 8 << 20) : bytes_max_(bytes_max) {}

  // Like mvcc::LookBack() with Since::kAnything. After a FailedPrecondition for too many records,
  // the next call continues the search.
  absl::StatusOr<mvcc::KeyPast> LookBack(const mvcc::Snapshot& snapshot, std::string_view key,
                                         mvcc::Timestamp start, uint64_t& records);

 private:
  // Has all commits of a key in (from, up_to].
  struct Commits {
    mvcc::Timestamp from = mvcc::Timestamp::Max();
    mvcc::Timestamp up_to = mvcc::Timestamp::Max();  // Max(): nothing was read yet.
    absl::flat_hash_map<uint64_t, uint64_t> by_start;
  };

  absl::Status Read(mvcc::VersionWalk& walk, mvcc::Timestamp& next, mvcc::Timestamp above,
                    const uint64_t& records, Commits& commits);
  void Shrink();

  const size_t bytes_max_;
  size_t bytes_ = 0;  // An estimate, which only Shrink() lowers.
  std::map<std::string, Commits, std::less<>> keys_;
};

}  // namespace nokv::store
