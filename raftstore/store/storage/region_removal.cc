#include "raftstore/store/storage/region_removal.h"

#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/rows.h"

namespace nokv::store {
namespace {

// Above every encoded key.
std::string LastKey() { return std::string(mvcc::kUserKeyBytesMax + 1, '\xff'); }

}  // namespace

RowBounds BoundsOf(const Region& region) {
  return {
      .start = region.start_key.empty() ? std::string(1, '\0') : EncodedBound(region.start_key),
      .end = region.end_key.empty() ? LastKey() : EncodedBound(region.end_key),
  };
}

void AddRemoval(const Region& region, PeerId peer, const Families& families, WriteBatch& batch) {
  const RowBounds bounds = BoundsOf(region);
  for (int i = 0; i < mvcc::kFamilies; ++i) {
    batch.DeleteRange(bounds.start, bounds.end, families.data[i]);
  }
  batch.Delete(RegionKey(region.id), families.meta);
  batch.Delete(CopyKey(region.id), families.meta);
  batch.Set(RemovedKey(region.id), EncodeRemoved(peer), families.meta);
}

}  // namespace nokv::store
