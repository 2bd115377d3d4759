// Keeps Peer::indexed right: it tells which commits of a replica never entered the index of recent
// commits, because they came with a copy or before the store started.
//
// Such commits are below any timestamp that is requested later. A replica at rest also records its
// newest commit with its applied index. That gives a tighter bound after a restart, so that
// watchers skip regions that have not changed.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"

#include <cstdint>

namespace nokv::store {

class IndexBounds {
 public:
  explicit IndexBounds(const StoreParts& parts) : parts_(parts) {}

  // Call when the peers are recovered, before they apply entries.
  void Load();

  // Takes a timestamp that was requested at `asked_nanos`.
  void Learn(uint64_t timestamp, uint64_t asked_nanos);

  // `right` is null if the absorbed region has no peer here.
  void Absorb(Peer& left, const Peer* right);

  // Call every second. Looks at some peers, and records those at rest.
  void Save();

 private:
  const StoreParts& parts_;
  RegionId last_seen_ = 0;
};

}  // namespace nokv::store
