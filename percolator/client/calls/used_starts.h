// Remembers which start timestamps recent writes have used.
//
// A start identifies a write. A store that finds the start in a key's history reports the write as
// done. So a second write with the same start would be acknowledged, but never written.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/calls/recent_map.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>

namespace nokv::client {

class UsedStarts {
 public:
  // How many starts are remembered.
  static constexpr size_t kStartsMax = 4'096;

  // Returns false if another write has used `start`. `what` is a hash of the write: a caller may
  // repeat the same write to find out its outcome.
  bool Take(mvcc::Timestamp start, uint64_t what) {
    if (const uint64_t* known = writes_.Find(start.bits())) return *known == what;
    writes_.Set(start.bits(), what);
    return true;
  }

  bool Has(mvcc::Timestamp start) { return writes_.Find(start.bits()) != nullptr; }

 private:
  RecentMap<uint64_t, uint64_t> writes_{kStartsMax};
};

}  // namespace nokv::client
