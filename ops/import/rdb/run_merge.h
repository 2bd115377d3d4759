// Merges runs into one sequence of packed rows, and removes their files meanwhile.
//
// The runs are the leaves of a tree of losers (Knuth, volume 3, section 5.4.1), so a row costs one
// comparison for each level.
//
// Thread-safety: none.
#pragma once

#include "ops/import/rdb/run_files.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace nokv::backup {

class RunMerge {
 public:
  // `runs` must not be empty. The readers share `memory_bytes`.
  RunMerge(const RunPlace& place, std::span<const Run> runs, size_t memory_bytes);

  // Replaces `rows` by the next rows: at least `bytes` of them, except at the end.
  absl::Status Read(size_t bytes, std::string* rows);

 private:
  struct Head {
    uint64_t word = 0;  // The first bytes of the run's next key.
    size_t run = 0;
  };

  absl::Status ReadHead(size_t run, Head* head);
  bool IsBefore(const Head& a, const Head& b) const;
  // Fills the nodes at and below `node`, and returns their winner.
  absl::Status Play(size_t node, Head* winner);

  std::vector<RunReader> readers_;
  // Node 0 is the winner. The children of node i are 2i and 2i + 1, and run r is the leaf after the
  // last node plus r. Empty before the first Read().
  std::vector<Head> tree_;
};

}  // namespace nokv::backup
