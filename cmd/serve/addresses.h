// Finds the addresses of stores, using those that are known at the start and PD's list of stores.
//
// If an address is known, Resolve() returns it at once, and asks PD in the background. So stores
// can connect to each other while PD is down. If a store has a new address, a later attempt uses
// it.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "pd/client/pd_client.h"
#include "raftstore/transport/dependencies.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve {

class Addresses final : public transport::Resolver, public std::enable_shared_from_this<Addresses> {
 public:
  using Known = std::map<StoreId, std::string>;

  // Gets all addresses after some have changed. It runs on PD's executor, and must not block.
  using OnChange = std::function<void(const Known& known)>;

  // `pd` and `clock` must outlive the last call of Resolve() and Learn().
  Addresses(uint64_t cluster_id, pd::PdClient& pd, Clock& clock, Known known, OnChange on_change)
      : cluster_id_(cluster_id),
        pd_(pd),
        clock_(clock),
        on_change_(std::move(on_change)),
        known_(std::move(known)) {}

  // Calls `done` with an error if the address isn't known yet, and PD doesn't know it or doesn't
  // answer.
  void Resolve(StoreId store,
               std::function<void(const absl::StatusOr<std::string>&)> done) override;

  // Asks PD if the address of one of the stores is unknown. Two followers of a region don't connect
  // to each other before an election, and by then PD may be down.
  void Learn(const std::set<StoreId>& stores);

 private:
  struct Waiting {
    StoreId store = 0;
    std::function<void(const absl::StatusOr<std::string>&)> done;
  };

  bool ShouldAskLocked(bool is_missing) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Ask();
  void OnStores(const absl::StatusOr<pd::v1::StatusResponse>& response);

  const uint64_t cluster_id_;
  pd::PdClient& pd_;
  Clock& clock_;
  const OnChange on_change_;

  Mutex mutex_;
  Known known_ ABSL_GUARDED_BY(mutex_);
  // Calls for stores whose address isn't known yet.
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  bool is_asking_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_asked_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t asked_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::serve
