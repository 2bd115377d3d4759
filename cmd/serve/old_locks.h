// Resolves the locks of transactions that started below the GC limit, in the regions that this
// store leads. Garbage collection can delete old versions only after this.
//
// Thread-safety: none. Only one thread may use it.
#pragma once

#include "engine/base/mutex.h"
#include "percolator/client/client.h"
#include "raftstore/store/peer/report.h"

#include <cstdint>
#include <memory>

namespace nokv::serve {

class OldLocks {
 public:
  explicit OldLocks(client::Client& client) : client_(client) {}

  // Starts to resolve the old locks of the next region that has some. Does nothing while those of
  // another region are being resolved.
  void Run(const store::Report& report);

  // Number of locks resolved so far.
  uint64_t resolved() const;

 private:
  struct State {
    mutable Mutex mutex;
    bool is_under_way ABSL_GUARDED_BY(mutex) = false;
    uint64_t resolved ABSL_GUARDED_BY(mutex) = 0;
  };

  client::Client& client_;
  // Shared with callbacks, which may outlive this object.
  const std::shared_ptr<State> state_ = std::make_shared<State>();
  RegionId last_region_ = 0;
};

}  // namespace nokv::serve
