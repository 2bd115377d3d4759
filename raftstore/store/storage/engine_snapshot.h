// Implements mvcc::Snapshot for the engine, and opens the column families of a store.
//
// Without a pinned state, Get() reads the newest state of the database. Only the loop writes, so
// this state doesn't change until the loop's next write. A cursor always reads the state from the
// time when it was created.
//
// Thread-safety: used only by the loop. An object with a pinned state and its own locks may be used
// by any one thread.
#pragma once

#include "engine/db.h"
#include "percolator/mvcc/snapshot.h"
#include "raftstore/store/storage/lock_index.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::store {

struct Families {
  ColumnFamilyHandle data[mvcc::kFamilies];  // Indexed by mvcc::Family.
  ColumnFamilyHandle meta;                   // The store's ident and its region records.

  ColumnFamilyHandle Of(mvcc::Family family) const { return data[static_cast<size_t>(family)]; }
};

// Opens the column families, and creates those that are missing.
absl::StatusOr<Families> OpenFamilies(DB& db);

class EngineSnapshot final : public mvcc::Snapshot {
 public:
  // `locks` must have the keys of all locks in `db`. `state` is the state to read, or null for the
  // newest. `gaps` may be null. All must outlive the snapshot.
  EngineSnapshot(DB& db, const Families& families, const LockIndex& locks,
                 const nokv::Snapshot* state = nullptr, mvcc::VersionGaps* gaps = nullptr)
      : db_(db), families_(families), locks_(locks), state_(state), gaps_(gaps) {}

  absl::StatusOr<std::optional<std::string>> Get(mvcc::Family family,
                                                 std::string_view key) const override;

  std::unique_ptr<mvcc::Cursor> NewCursor(mvcc::Family family,
                                          mvcc::CursorBounds bounds) const override;

  mvcc::VersionGaps* gaps() const override { return gaps_; }

 private:
  DB& db_;
  const Families families_;
  const LockIndex& locks_;
  const nokv::Snapshot* state_;
  mvcc::VersionGaps* gaps_;
};

}  // namespace nokv::store
