// Computes hashes of the rows of replicas on this store. Each hash is for the state after one log
// entry. The leader compares the hashes of all replicas (comparisons.h).
//
//   "compare rows" is applied ─► keep a snapshot ─► the leader asks ─► hash in the background
//
// Hashing begins when the leader first asks for the hash. So if the entry is applied late, for
// example after a restart, it costs only a snapshot that is kept for a minute. Hashing uses about a
// tenth of a processor.
//
// Thread-safety: used only by the loop. Tasks on `background` use the database, but no other state
// of the store.
#pragma once

#include "engine/base/executor.h"
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/rows.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

namespace nokv::store {

struct RegionHash {
  uint64_t hash = 0;
  uint64_t size_bytes = 0;

  friend bool operator==(const RegionHash&, const RegionHash&) = default;
};

class RegionHashes {
 public:
  // The method with which rows are hashed. Log entries contain this number, and replicas that don't
  // know it return no hash. Method 1 starts with 0 and hashes the families in order. For each chunk
  // of HashRows() with 1 MiB, the new hash is XXH3(old hash | hash of the chunk | size of the
  // chunk), each as u64.
  static constexpr uint64_t kMethod = 1;

  RegionHashes(Executor& background, const Families& families,
               const std::shared_ptr<Mailbox>& mailbox, Shared& shared)
      : background_(background), families_(families), mailbox_(mailbox), shared_(shared) {}

  // Takes a snapshot of the region's rows, to hash them when Get() asks for the hash. The entry at
  // `index` must be the last one that is applied. Takes no snapshot if there are too many already,
  // or if the disk is full.
  void Keep(const Peer& peer, raft::Index index);

  // Returns nullopt while the rows are being hashed. Returns FailedPrecondition if there is no
  // snapshot of the rows, and DataLoss if the rows can't be read. Call this every few seconds,
  // because the snapshot is dropped after a minute without a call.
  absl::StatusOr<std::optional<RegionHash>> Get(RegionId region, raft::Index index);

  // Continues to hash after a pause, and drops snapshots that are no longer needed. Call this about
  // every 100 ms.
  void Run();

  // Drops all snapshots, so that their comparisons end without a result.
  void ForgetAll() { kept_.clear(); }

 private:
  // The state of a hash that is not complete: the rows before `rest` are hashed.
  struct Progress {
    std::shared_ptr<const Snapshot> state = {};  // Null if all rows are hashed.
    RowRange rest = {};
    int family = 0;
    RegionHash hashed = {};
  };

  struct Kept {
    raft::Index index = 0;
    uint64_t id = 0;
    RowRange bounds = {};  // Bounds of the region.
    Progress progress = {};
    absl::Status failure = {};
    bool is_wanted = false;
    uint64_t used_nanos = 0;

    bool must_hash() const { return is_wanted && progress.state != nullptr && failure.ok(); }
  };

  static absl::Status Continue(DB& db, const Families& families, Clock& clock,
                               const RowRange& bounds, Progress& progress);

  void Hash(RegionId region, const Kept& kept);
  void Take(RegionId region, uint64_t id, const absl::Status& status, Progress progress);

  Executor& background_;
  const Families families_;
  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;

  std::map<RegionId, Kept> kept_;
  uint64_t last_id_ = 0;
  RegionId last_region_ = 0;
  bool is_hashing_ = false;
  uint64_t rests_until_nanos_ = 0;
};

}  // namespace nokv::store
