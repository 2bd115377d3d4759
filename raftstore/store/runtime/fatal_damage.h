// The advice for damage that a store can't repair, because no other store has the lost data.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/status.h"

namespace nokv::store {

// `why` ends a store, or keeps it from starting. Adds the next step if it is damage.
inline absl::Status WithAdviceOnDamage(const absl::Status& why) {
  if (!absl::IsDataLoss(why)) return why;
  return DataLossError(
      "{}. The store can't repair this: replace it by one with a new ID and an empty directory. "
      "Keep the old directory until all regions have their replicas again",
      StdView(why.message()));
}

}  // namespace nokv::store
