// Finds the new leader of a region whose store answers nothing, such as a stopped process or a
// machine that is gone.
//
// Silence alone proves nothing, because a live leader may be busy with a long command. So while an
// attempt is late, the client sends *probes* to the region's other voters: reads that find no
// value. The attempt is abandoned only if one of them serves the probe, and so leads the region, or
// shows that the route is outdated. A probe also makes a hibernated region elect its next leader.
//
// The cached route may lack the voters that were added since, so PD is asked for it too.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/routing/environment.h"
#include "percolator/client/routing/region_cache.h"
#include "proto/kv.pb.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace nokv::client {

class LeaderSearch {
 public:
  static constexpr absl::Duration kLateAfter = absl::Milliseconds(200);
  static constexpr absl::Duration kInterval = absl::Milliseconds(100);
  static constexpr size_t kRegionsPerIntervalMax = 64;

  // The sender of an attempt.
  class Caller {
   public:
    virtual ~Caller() = default;

    // Another store than `store_id` leads. The cache has the news, so a retry needs no wait.
    virtual void Abandon(uint64_t store_id) = 0;

    // A key of the attempt, for probes. A user may not name others, such as the region's first key.
    virtual const std::string& key_in_region() const = 0;
  };

  LeaderSearch(Environment& environment, RegionCache& cache)
      : environment_(environment), cache_(cache) {}

  // Call when an attempt is sent. Returns its ID.
  uint64_t Begin(const Target& target, std::shared_ptr<Caller> caller);

  // Call with the attempt's reply. Returns false if the attempt was abandoned.
  bool End(uint64_t attempt) { return attempts_.erase(attempt) > 0; }

 private:
  using Suspect = std::pair<uint64_t, uint64_t>;  // The IDs of a region and of a store.

  struct Attempt {
    uint64_t late_nanos = 0;
    std::shared_ptr<const meta::v1::Region> region;
    uint64_t store_id = 0;
    std::shared_ptr<Caller> caller;

    Suspect suspect() const { return {region->id(), store_id}; }
  };

  void Arm();
  void ProbeLate();
  void AskPd(const std::string& key);
  void Probe(const Attempt& late, const std::shared_ptr<const meta::v1::Region>& region,
             const meta::v1::Peer& peer);
  bool Learn(const Target& asked, const kv::v1::CommandResult& result);
  void AbandonUpTo(uint64_t last_attempt, const Suspect& suspect);

  Environment& environment_;
  RegionCache& cache_;

  std::map<uint64_t, Attempt> attempts_;  // By ID, and so by age.
  uint64_t last_attempt_ = 0;
  Suspect last_probed_;
  uint64_t next_routes_nanos_ = 0;  // When PD may be asked again.
  bool is_armed_ = false;
};

}  // namespace nokv::client
