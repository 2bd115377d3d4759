// The gaps between the versions of keys that reads have found (mvcc::VersionGaps).
//
// A gap stays true whatever is committed later, and on every replica. So writes never look here.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "percolator/mvcc/snapshot.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::store {

class VersionGapCache final : public mvcc::VersionGaps {
 public:
  std::optional<mvcc::VersionGap> Find(std::string_view prefix) const override;
  void Add(std::string_view prefix, const mvcc::VersionGap& gap) override;

  // Call with the newest timestamp from PD. Gaps end there, because a client can leave a rollback
  // record with a timestamp from the future.
  void SetNewest(uint64_t timestamp) { newest_.store(timestamp, std::memory_order_relaxed); }

  // Call when rows are replaced, because they may have been damaged.
  void Clear();

 private:
  std::atomic<uint64_t> newest_{0};
  mutable Mutex mutex_;
  std::map<std::string, mvcc::VersionGap, std::less<>> gaps_ ABSL_GUARDED_BY(mutex_);
  uint64_t size_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::store
