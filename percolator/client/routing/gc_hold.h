// Protects the versions that live transactions can still read from garbage collection. For this it
// registers a *hold* at PD: a timestamp from which on PD must keep all versions.
//
// PD keeps all versions for at least a second, so transactions that end within half a second need
// no hold. All longer transactions of a client share one hold, at their oldest snapshot.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/routing/environment.h"
#include "percolator/mvcc/timestamp.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace nokv::client {

class GcHold {
 public:
  explicit GcHold(Environment& environment) : environment_(environment) {}

  // Keeps `snapshot` readable. Each call needs one call of Remove().
  void Add(mvcc::Timestamp snapshot);
  void Remove(mvcc::Timestamp snapshot);

  // Keeps `snapshot` readable while `owner` exists, for `life` at most.
  void AddLease(mvcc::Timestamp snapshot, std::weak_ptr<void> owner, absl::Duration life);

 private:
  struct Lease {
    mvcc::Timestamp snapshot;
    std::weak_ptr<void> owner;
    uint64_t end_nanos = 0;
  };

  void Check();
  void Tell(uint64_t start_ts);

  Environment& environment_;
  std::multiset<uint64_t> snapshots_;  // Timestamps of the snapshots in use.
  std::vector<Lease> leases_;          // Each has an element of `snapshots_`.
  // The GC limit in PD's latest answer. The answer arrives without the client's lock.
  const std::shared_ptr<std::atomic<uint64_t>> limit_ts_ =
      std::make_shared<std::atomic<uint64_t>>(0);
  std::string name_;
  uint64_t held_ts_ = 0;  // Timestamp of the hold at PD; 0: no hold.
  uint64_t told_nanos_ = 0;
  bool is_check_due_ = false;
};

}  // namespace nokv::client
