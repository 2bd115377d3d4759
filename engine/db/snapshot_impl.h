// A registered sequence. Compactions keep the versions that are visible at this sequence.
//
// Thread-safety: immutable.
#pragma once

#include "engine/db/db_impl.h"

namespace nokv {

class SnapshotImpl final : public Snapshot {
 public:
  SnapshotImpl(DBImpl& db, SnapshotUse use)
      : db_(db), use_(use), sequence_(db.state_.AddSnapshot(use)) {}

  ~SnapshotImpl() override { db_.ReleaseSnapshot(sequence_, use_); }

  Sequence sequence() const { return sequence_; }

 private:
  DBImpl& db_;
  const SnapshotUse use_;
  const Sequence sequence_;
};

}  // namespace nokv
