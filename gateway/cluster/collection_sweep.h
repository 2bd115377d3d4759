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
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/executor.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace nokv::cluster {

class CollectionSweep {
 public:
  static constexpr absl::Duration kPeriod = absl::Minutes(1);
  static constexpr absl::Duration kPatience = absl::Seconds(10);

  // `client` and `executor` must outlive this object. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem). `executor` must be the one that runs the client's callbacks.
  CollectionSweep(client::Client& client, Executor& executor)
      : cluster_(client), client_(client, executor) {}

  // Sweeps unless a gateway has already done so in this period. Returns early once `is_stopping`
  // returns true. After a failure, the next sweep does the rest.
  absl::Status Run(const std::function<bool()>& is_stopping);

 private:
  // Starts a new period. Returns false if another gateway has swept recently or is just beginning
  // to.
  absl::StatusOr<bool> TakePeriod(mvcc::Timestamp now);
  // Reads owner records from `next` on, and advances it. Returns the keys of those whose objects
  // have been gone for kPatience.
  absl::StatusOr<std::vector<std::string>> FindUnowned(std::optional<std::string>& next,
                                                       const std::function<bool()>& is_stopping);
  // Returns true if the object in the owner record had the collection at time `at`.
  absl::StatusOr<bool> IsOwned(const client::Row& owner, mvcc::Timestamp at);
  absl::Status Remove(const std::string& owner, const std::function<bool()>& is_stopping);

  client::Client& cluster_;
  client::BlockingClient client_;
};

}  // namespace nokv::cluster
