// Encodes the state that a region stores in addition to its entries: the hard state and a snapshot.
// README.md describes the format.
//
// Thread-safety: pure functions and plain value types.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"
#include "lib/raft/message.h"

#include <memory>
#include <string>
#include <string_view>

namespace nokv::log_store {

struct RegionState {
  raft::HardState hard_state;
  // The snapshot after which the log starts. The first write after the state machine contains it
  // sets this to null.
  std::shared_ptr<const raft::Snapshot> snapshot;
};

std::string Encode(const RegionState& state);

// Decodes a state. Empty bytes mean a new region. Returns DataLoss if the bytes can't be decoded,
// and Unimplemented for a newer version.
absl::StatusOr<RegionState> DecodeRegionState(std::string_view bytes);

}  // namespace nokv::log_store
