// Resolves the locks of transactions that started below the GC limit, in the regions that this
// store leads. Garbage collection can delete old versions only after this.
//
// The regions come in batches, and up to kOldLockCallsMax of them are handled at a time. Each
// region of a batch is tried once, so one whose locks can't be resolved doesn't block the others.
//
// Thread-safety: none. Only one thread may use it. `resolve` may answer on any thread.
#pragma once

#include "cmd/serve/overview.h"
#include "engine/base/mutex.h"
#include "percolator/client/client.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::serve {

inline constexpr size_t kOldLockCallsMax = 16;

class OldLocks {
 public:
  using Resolve = std::function<void(client::OldLocksRequest request, client::Done<size_t> done)>;

  explicit OldLocks(Resolve resolve) : resolve_(std::move(resolve)) {}

  // Makes `regions` the next batch. Does nothing until the previous batch has ended.
  void Offer(const std::vector<OldLockRegion>& regions);

  // Starts calls for further regions of the batch. Call this every few milliseconds.
  void Tick();

 private:
  struct Calls {
    Mutex mutex;
    size_t running ABSL_GUARDED_BY(mutex) = 0;
    bool has_warned ABSL_GUARDED_BY(mutex) = false;  // Only a batch's first failure is logged.
  };

  void Start(const OldLockRegion& region);

  const Resolve resolve_;
  // Shared with callbacks, which may outlive this object.
  const std::shared_ptr<Calls> calls_ = std::make_shared<Calls>();
  std::vector<OldLockRegion> waiting_;
};

}  // namespace nokv::serve
