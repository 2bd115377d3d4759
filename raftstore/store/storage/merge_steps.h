// The rules of a merge, as changes of the records of its two regions.
//
//   left    ─ Expect ─► expecting ─┬─ Absorb ─► has the keys of both
//                                  └─ Cancel ─► cancelled ─ Close ─► as before
//   right   ─ Seal ─► sealed ─┬─ the left region absorbs it
//                             └─ Resume ─► as before
//
// The left region's ID and version identify a merge. Expect and Cancel keep the version. All other
// steps raise it, so a step that was proposed for an earlier merge has no effect.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "raftstore/command/command.h"
#include "raftstore/store/storage/region_meta.h"

#include <optional>

namespace nokv::store {

// Returns the region after a step, or nullopt if the step is impossible. The result depends only on
// the arguments. `other` is the record of the other region, and is used only by Expect, Seal and
// Absorb. Resume is also possible outside of a merge, where it only raises the version.
std::optional<RegionMeta> WithMergeStep(const RegionMeta& region, command::MergeStep step,
                                        const RegionMeta& other = {});

// The same for a command of a log entry, whose version the caller has checked. Returns the errors
// of DecodeRegionMeta().
absl::StatusOr<std::optional<RegionMeta>> WithMergeCommand(const RegionMeta& region,
                                                           const command::DecodedCommand& command);

// True if `right` is sealed for the merge that `left` has begun in this version.
bool IsSealedFor(const RegionMeta& right, const Region& left);

// True if `left` may still absorb `right`.
bool Awaits(const RegionMeta& left, const RegionMeta& right);

// True if `newer` proves that `region` no longer exists. A region keeps its start key as long as it
// exists, and each new owner of a key has a higher version.
bool ProvesMerged(const Region& newer, const Region& region);

bool HaveSameStores(const Region& a, const Region& b);

}  // namespace nokv::store
