// Decides which regions this store copies from others, and makes replicas of the complete copies.
//
//   an invitation ───────────────────────┐
//   a peer that needs truncated entries ─┴─► copy the rows ─► record that the copy is complete
//     ─► sync ─► replace the log and the region's record ─► open the peer
//
// While the rows of an existing peer are replaced, the peer stays open but frozen. So it can still
// vote. Up to Shared::copies_max regions are copied at a time, each by one copier.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/copy/copier.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/replicas.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::store {

class IncomingCopies {
 public:
  IncomingCopies(const StoreParts& parts, Replicas& replicas)
      : parts_(parts), shared_(parts.shared), replicas_(replicas) {}

  // Takes over the complete copies that Replicas::Recover() could not install.
  void Recover();

  // Installs complete copies and begins new ones. Call it about every 100 ms.
  void Run();

  // Call it in each round. See Copier::Run().
  void Continue();

  // See Replicas::Events.
  bool Stop(RegionId region);

  void Forget(RegionId region) { arrivals_.erase(region); }

  // True if all rows of the region are copied, but the copy is not installed yet.
  bool HasArrived(RegionId region) const { return arrivals_.contains(region); }

  // Returns the bytes that each running copy has received.
  std::map<RegionId, uint64_t> ReceivedBytes() const;

 private:
  // A completely copied region that is about to become this store's replica.
  struct Arrival {
    RegionCopy copy = {};
    // The keys of its locks. Not set if the lock index has them already.
    std::optional<std::vector<std::string>> locks = {};
    uint64_t sync = 0;  // Identifies the sync of its record. 0 until the record is written.
    bool is_durable = false;
  };

  size_t CountRunning() const;
  void BeginMore();
  std::map<RegionId, StoreId> FindSources();
  void Begin(RegionId region, StoreId from);
  Copier& FreeCopier();
  absl::Status Finish(Arrival& arrival);
  void TakeSynced(RegionId region, uint64_t number, const absl::Status& status);

  const StoreParts parts_;
  Shared& shared_;
  Replicas& replicas_;

  std::vector<std::unique_ptr<Copier>> copiers_;  // Never shrinks: their calls may be in progress.
  std::map<RegionId, Arrival> arrivals_;
  std::map<RegionId, uint64_t> failed_nanos_;  // Regions whose copy has just failed.
  RegionId last_region_ = 0;
  uint64_t last_sync_ = 0;
};

}  // namespace nokv::store
