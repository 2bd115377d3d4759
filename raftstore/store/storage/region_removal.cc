#include "raftstore/store/storage/region_removal.h"

#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/rows.h"

namespace nokv::store {
namespace {

// Above every encoded key.
std::string LastKey() { return std::string(mvcc::kUserKeyBytesMax + 1, '\xff'); }

}  // namespace

RowBounds BoundsOf(const KeySpan& span) {
  return {
      .start = span.start.empty() ? std::string(1, '\0') : EncodedBound(span.start),
      .end = span.end.empty() ? LastKey() : EncodedBound(span.end),
  };
}

void AddDeletion(const KeySpan& span, const Families& families, WriteBatch& batch) {
  const RowBounds bounds = BoundsOf(span);
  for (const ColumnFamilyHandle family : families.data) {
    batch.DeleteRange(bounds.start, bounds.end, family);
  }
}

void AddRemoval(const Region& region, PeerId peer, const Families& families, WriteBatch& batch) {
  AddDeletion(SpanOf(region), families, batch);
  AddRemovalOfRecords(region.id, peer, families, batch);
}

void AddRemovalOfRecords(RegionId region, PeerId peer, const Families& families,
                         WriteBatch& batch) {
  batch.Delete(RegionKey(region), families.meta);
  batch.Delete(CopyKey(region), families.meta);
  batch.Delete(NewestCommitKey(region), families.meta);
  batch.Set(RemovedKey(region), EncodeRemoved(peer), families.meta);
}

}  // namespace nokv::store
