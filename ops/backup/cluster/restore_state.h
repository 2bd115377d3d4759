// How far a restore is. PD stores this in `Restore.progress`, so that a later run can continue.
//
//   state   = version:u8 phase:u8 pinned range*
//   version = 1
//   pinned  = count:varint crc32c:u32*     of the split keys that the restore has pinned
//   range   = start end                    rows that are written; each key as size:varint bytes
//
// Thread-safety: values.
#pragma once

#include "ops/backup/rows/row.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

// A set of keys, as ranges that don't touch each other.
class KeyRanges {
 public:
  void Add(KeyRange range);

  // Returns the parts of `range` that are not in the set, in order.
  std::vector<KeyRange> Missing(KeyRange range) const;

  // The ends of the ranges, by their starts.
  const std::map<std::string, std::string>& ends() const { return ends_; }

 private:
  std::map<std::string, std::string> ends_;
};

enum class RestorePhase : uint8_t {
  kChecking = 0,  // Nothing is written. Data in the cluster belongs to its clients.
  kErasing = 1,   // All data in the cluster must be deleted.
  kCopying = 2,
};

struct RestoreState {
  // These limits keep the state within the 64 KiB that PD accepts.
  static constexpr size_t kBoundariesMax = 8192;
  static constexpr size_t kKeyBytesMax = 256;
  static constexpr size_t kBytesMax = 64 << 10;

  RestorePhase phase = RestorePhase::kChecking;
  std::set<uint32_t> boundaries = {};
  KeyRanges written = {};
};

// Leaves out ranges that don't fit. A later run writes their rows again.
std::string EncodeRestoreState(const RestoreState& state);

// Unimplemented if a newer program wrote the bytes, DataLoss if they are no state.
absl::StatusOr<RestoreState> DecodeRestoreState(std::string_view bytes);

}  // namespace nokv::backup
