// The people who run a cluster. They lose disks and restore old copies of them, and they add and
// remove stores, as the manual says.
//
// Invariant: no region loses a majority for good. After a disk is lost, no other one is lost before
// PD has removed the old store, which it does only once the store's replicas are replaced.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "proto/pd.pb.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/sim_network.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::simulation {

// Counts the losses and changes of stores in a run.
struct Turnover {
  uint64_t disks_lost = 0;
  uint64_t disks_restored = 0;  // Disks that were replaced by an old copy.
  uint64_t refusals = 0;        // Starts with such disks. PD refused each of them.
  uint64_t twins = 0;           // Copies that were started beside their stores.
  uint64_t stores_added = 0;    // On new machines, or on those of removed stores.
  uint64_t stores_removed = 0;

  void Add(const Turnover& other);
};

std::string ToString(const Turnover& turnover);

class Administrator {
 public:
  explicit Administrator(Cluster& cluster);

  Administrator(const Administrator&) = delete;
  Administrator& operator=(const Administrator&) = delete;

  // Each of these does nothing if no store is suitable at present.
  void AddStore();
  void RemoveStore();
  void CopyDisk();   // For a later LoseDisk().
  void LoseDisk();   // The disk comes back empty, or as its copy.
  void StartTwin();  // A copy of the disk runs on another machine for a while.

  // Starts a copy that is too young for PD, once in a run. Safe only while no other store fails.
  void UseYoungCopy();

  // Returns a task that the administrator has not finished yet, or "".
  std::string WhatIsMissing() const;

  const Turnover& turnover() const { return turnover_; }

 private:
  // The removal of a store from PD's list. It takes several calls, which are repeated until PD has
  // forgotten the store.
  struct Removal {
    bool is_lost = false;  // The store's disk is gone, so PD must replace its replicas in any case.
    bool is_decommissioned = true;  // False: PD must find out that the store is lost.
    pd::v1::StoreIntent next = pd::v1::STORE_INTENT_DRAINING;
    bool may_be_forgotten = false;  // PD was asked to forget the store.
    uint64_t answers = 0;
  };

  HostId StartTwinOf(StoreHost& store, Standing standing);
  void CutFromPd(HostId host);
  void BeginRemoval(StoreId id, const Removal& removal);
  void AskLater(StoreId id);
  void Ask(StoreId id);
  void TakeAnswer(StoreId id, const absl::Status& status);
  void TakeAnswerToDrain(Removal& removal, const absl::Status& status);
  void EndRemoval(StoreId id);
  void TakeRefusal(uint64_t store);
  void RenewLater(uint64_t store);

  // The number of a random member for which `is_suitable` is true; 0 if there is none.
  uint64_t AnyMember(const std::function<bool(const StoreHost&)>& is_suitable);

  Random& random() { return cluster_.world().queue.random(); }

  Cluster& cluster_;
  SimPdClient pd_;
  std::map<StoreId, Removal> removals_;
  std::vector<std::unique_ptr<StoreHost>> twins_;  // Only the last one may run.
  bool has_used_young_copy_ = false;
  Turnover turnover_;
};

}  // namespace nokv::simulation
