// Removes the records of large collections whose object is gone.
//
// A command that deletes or replaces an object writes only the object's key. It may not even know
// that the object had records: SET doesn't read, and an expired version vanishes by itself. So each
// collection has an *owner record* with the key of its object, written in the transaction that
// gives the collection to the object. The sweep reads all owner records. If the object no longer
// has the collection, it removes the collection's records.
//
// A command that began before an object expired can still give it a new expiry. So the sweep
// removes a collection only if its object was already gone kPatience ago. A command that takes
// longer commits at a newer snapshot (committer.h).
//
// Every gateway calls Run() regularly, but only one sweeps in each kPeriod. It stores the time of
// its sweep in the cluster.
//
// A sweep wakes the regions of all large collections. So a gateway sweeps only if it has created
// or dropped a collection since its last sweep, or has made one expire earlier, or if an object
// that it saw then has expired. It also sweeps after kIdlePeriod, in case a SET has replaced a
// collection, or another gateway has ended before its sweep. A sweep of many regions stores a later
// time, so that all sweeps together visit one region in each kTimePerRegion.
//
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/executor.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {

class CollectionSweep {
 public:
  static constexpr absl::Duration kPeriod = absl::Minutes(1);
  static constexpr absl::Duration kPatience = absl::Seconds(10);
  static constexpr absl::Duration kIdlePeriod = absl::Hours(6);
  static constexpr absl::Duration kTimePerRegion = absl::Milliseconds(100);

  // `client` and `executor` must outlive this object. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem). `executor` must be the one that runs the client's callbacks.
  CollectionSweep(client::Client& client, Executor& executor)
      : cluster_(client), client_(client, executor) {}

  // Call this before Run(), with ClusterBackend::writes().
  void NoteWrites(uint64_t writes) {
    if (std::exchange(writes_, writes) != writes) due_ms_ = 0;
  }

  // Sweeps if that is due, unless a gateway has already done so in this period. Returns early once
  // `is_stopping` returns true. After a failure, the next sweep does the rest.
  absl::Status Run(const std::function<bool()>& is_stopping);

 private:
  // What one sweep has seen so far.
  struct Progress {
    std::optional<std::string> next = {};  // The first owner record that is left.
    uint64_t expiry_ms = UINT64_MAX;       // The earliest one of the objects.
    uint64_t regions = 0;                  // In which it has read objects.
    uint64_t last_region = 0;
  };

  // Starts a new period. Returns false if another gateway has swept recently or is just beginning
  // to.
  absl::StatusOr<bool> TakePeriod(mvcc::Timestamp now);
  // Delays the next sweep of any gateway by the time for the regions of this one.
  void Postpone(mvcc::Timestamp begun, const Progress& progress);
  // Reads the next owner records. Returns those whose objects have been gone for
  // kPatience.
  absl::StatusOr<std::vector<client::Row>> FindUnowned(Progress& progress,
                                                       const std::function<bool()>& is_stopping);
  // Returns true if the object in the owner record had the collection at time `at`.
  absl::StatusOr<bool> IsOwned(const client::Row& owner, mvcc::Timestamp at, Progress& progress);
  // Stops if the owner record has changed: a restore can bring the collection back.
  absl::Status Remove(const client::Row& owner, const std::function<bool()>& is_stopping);

  client::Client& cluster_;
  client::BlockingClient client_;
  uint64_t writes_ = 0;
  uint64_t due_ms_ = 0;  // By PD's clock. No sweep is needed before.
};

}  // namespace nokv::cluster
