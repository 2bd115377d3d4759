// Loads routes from PD into the cache. Operations that need the same region share one call.
//
// The source sends a batch of calls and waits for all answers. Nobody knows in advance which keys
// are in the same region. So batches begin with one call, and grow while their calls return
// different regions.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/routing/pd_queue.h"
#include "percolator/client/routing/region_cache.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace nokv::client {

// Remembers the cluster's ID from PD's first reply. Internal if `cluster_id` is 0,
// FailedPrecondition if it differs from the remembered ID.
absl::Status AdoptCluster(Environment& environment, uint64_t cluster_id);

struct Loaded {};

class RouteSource final : public PdQueue<Loaded> {
 public:
  RouteSource(Environment& environment, RegionCache& cache)
      : PdQueue(environment, "route"), cache_(cache) {}

  // Loads the region of `key` into the cache. Unavailable if PD does not know the region yet.
  void Load(std::string key, uint64_t deadline_nanos, WaiterDone done) {
    Add({.deadline_nanos = deadline_nanos, .key = std::move(key), .done = std::move(done)});
  }

  // Loads the first `routes` routes of the range, because they will soon be needed. Does nothing if
  // the first one arrives for another reason meanwhile.
  void LoadAhead(KeyRange range, uint32_t routes, uint64_t deadline_nanos);

 private:
  using Routes = std::vector<pd::v1::Route>;

  void Call() override;
  void AskForKey(const std::string& key);
  void AskForPage(const Waiter& waiter);
  void Take(const std::string& key, absl::StatusOr<Routes> routes);
  void EndBatch();
  absl::Status Keep(const std::string& key, const Routes& routes);
  void Serve(const std::map<std::string, absl::Status>& outcomes);

  RegionCache& cache_;
  size_t calls_max_ = 1;                                 // Of the next batch.
  size_t open_calls_ = 0;                                // Of this batch.
  std::map<std::string, absl::StatusOr<Routes>> batch_;  // The answers, by the key asked for.
};

}  // namespace nokv::client
