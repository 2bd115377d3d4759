// A Raft message between two stores, with its region, its lane and its size.
//
// Thread-safety: plain value types.
#pragma once

#include "lib/raft/message.h"
#include "lib/region/region.h"

#include <cstdint>
#include <string_view>

namespace nokv::transport {

// A message of the store itself. It is sent as a heartbeat, but Raft never gets it. In
// raftstore/store, sleep/hibernation.h explains the fields of the first three kinds, and
// requests/read_index_batcher.h those of the others. Programs before cluster version 4 can't decode
// it.
enum class Signal : uint8_t {
  kNone = 0,
  kBeat = 1,      // The store is alive. It names no region.
  kSleep = 2,     // The region's leader has fallen asleep.
  kWake = 3,      // The sender's peer is awake.
  kQuestion = 4,  // Asks for the receiver's mark, to confirm reads. It names no region.
  kAnswer = 5,
};

// `epoch` and `region_hash` describe the region as the sender knows it. The hash covers the whole
// region, because two stores may have different regions with the same ID and epoch.
struct Envelope {
  RegionId region = 0;
  Epoch epoch = {};
  uint64_t region_hash = 0;
  raft::Message message = {};
  Signal signal = Signal::kNone;
  // The restore that has closed the sender (raftstore/store/requests/restore_fence.h), or 0.
  // Programs without restores can decode only 0.
  uint64_t restore_id = 0;
};

// Each lane between two stores has its own stream, so that lanes don't wait for each other.
enum class Lane : uint8_t {
  kControl = 0,   // Heartbeats, votes and acknowledgements: small and urgent.
  kAppend = 1,    // Appends, and messages that offer a snapshot.
  kSnapshot = 2,  // Refused: stores copy regions outside the transport.
};

inline constexpr size_t kLanes = 2;

std::string_view ToString(Lane lane);

// All appends use the same lane, even without entries, so that no append overtakes another.
Lane LaneOf(const raft::Message& message);

// Approximate size of a message on the wire and in memory. All byte limits use it.
inline constexpr uint64_t kMessageOverheadBytes = 64;
uint64_t SizeBytes(const Envelope& envelope);

}  // namespace nokv::transport
