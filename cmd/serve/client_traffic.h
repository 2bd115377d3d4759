// Counts the keys that clients read and write, their conflicts and their latencies, for PD's
// dashboard.
//
// Keys count as in a region's load (raftstore/store/peer/region_load.h). Commands with a region
// error don't count, because their clients repeat them. Nor do the commands with which gateways
// keep their own records, so that an idle cluster shows no traffic.
//
// Thread-safety: values and pure functions.
#pragma once

#include "proto/kv.pb.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace nokv::pd::v1 {
class StoreTraffic;
}

namespace nokv::serve {

// The facts about a command that are still needed when its answer comes.
struct CommandUse {
  enum class Kind : uint8_t { kOther, kRead, kWrite, kInternal };

  Kind kind = Kind::kOther;
  uint32_t keys = 0;
};

CommandUse UseOf(const kv::v1::Command& command);

// True if another transaction's write or lock has made the command fail.
bool IsConflict(const kv::v1::CommandResult& result);

class ClientTraffic {
 public:
  // The limits of the histograms reach from 10 µs to 10 s, with ten for each power of ten. So a
  // percentile is wrong by at most 30 %.
  static constexpr size_t kLimits = 61;

  void Add(const CommandUse& use, bool is_conflict, uint64_t nanos);

  // Sets all fields except `process`.
  void Fill(pd::v1::StoreTraffic& traffic) const;

 private:
  struct Side {
    uint64_t keys = 0;
    std::array<uint64_t, kLimits + 1> durations = {};
  };

  Side reads_;
  Side writes_;
  uint64_t conflicts_ = 0;
};

}  // namespace nokv::serve
