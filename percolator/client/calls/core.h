// The state that all operations of a client share.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/contended_keys.h"
#include "percolator/client/calls/large_writes.h"
#include "percolator/client/calls/leader_search.h"
#include "percolator/client/calls/lock_cleaner.h"
#include "percolator/client/calls/lock_resolver.h"
#include "percolator/client/calls/status_source.h"
#include "percolator/client/calls/used_starts.h"
#include "percolator/client/routing/environment.h"
#include "percolator/client/routing/gc_hold.h"
#include "percolator/client/routing/region_cache.h"
#include "percolator/client/routing/route_source.h"
#include "percolator/client/routing/timestamp_source.h"

#include <cstddef>
#include <map>
#include <memory>
#include <utility>

namespace nokv::client {

struct Core {
  Core(const Dependencies& dependencies, const ClientOptions& options, std::shared_ptr<Gate> gate)
      : environment{.dependencies = dependencies,
                    .options = options,
                    .gate = std::move(gate),
                    .random = Random(options.seed)},
        cache(options.regions_max),
        routes(environment, cache),
        leaders(environment, cache),
        timestamps(environment),
        statuses(*this),
        cleaner(*this),
        locks(*this, statuses, cleaner),
        gc_hold(environment),
        large_writes(environment, cache) {}

  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  Environment environment;
  RegionCache cache;
  RouteSource routes;
  LeaderSearch leaders;
  TimestampSource timestamps;
  StatusSource statuses;
  LockCleaner cleaner;
  LockResolver locks;
  GcHold gc_hold;
  LargeWrites large_writes;
  UsedStarts used_starts;
  ContendedKeys contended{environment};
  // The calls of TakeTurns() by owner, each with a flag that cancels it.
  std::multimap<uint64_t, std::shared_ptr<bool>> turn_waits;
  size_t operations = 0;    // Operations in flight.
  size_t pieces_ahead = 0;  // Of all scans: commands whose rows may not be needed (scan.cc).
  size_t range_bytes = 0;   // Memory for the keys of the ranges that commits delete.
};

}  // namespace nokv::client
