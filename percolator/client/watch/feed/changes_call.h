// One call of KvChanges, which names a store instead of a region.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/core.h"
#include "proto/kv.pb.h"

#include <cstdint>
#include <memory>
#include <utility>

namespace nokv::client {

// Adds the context, and sends the request. `done` runs later, under the lock. It gets a page or a
// hint. After Unavailable the store may have lost its regions, and after ResourceExhausted it is
// only busy. Other failures are final.
void CallChanges(Core& core, uint64_t store_id, kv::v1::ChangesRequest request,
                 Done<kv::v1::ChangesResponse> done);

absl::Status HistoryCollectedError(uint64_t after_ts, uint64_t gc_limit_ts);

// Returns a callback that runs `step` only while `owner` exists.
template <typename Step>
auto WhileAlive(std::weak_ptr<void> owner, Step step) {
  return [owner = std::move(owner), step = std::move(step)](auto... arguments) {
    if (const std::shared_ptr<void> alive = owner.lock()) step(std::move(arguments)...);
  };
}

}  // namespace nokv::client
