// Stores the Redis keyspace in an embedded database of this process.
//
// Each command batch becomes one write batch, so it is atomic even in a crash. It costs one write,
// and one sync at level L2, for any number of clients. If the write or a read fails, the commands
// run again one by one, each with its own write. Only commands that fail again reply with an error.
// On a full disk only removals succeed: of keys, of whole databases, and of expired keys.
//
// Thread-safety: as Backend. Nothing else may use keys of the database that begin with byte FF,
// except an embedded_user_store.h.
#pragma once

#include "engine/base/clock.h"
#include "engine/db.h"
#include "gateway/backend/backend.h"
#include "gateway/backend/dropped_collections.h"
#include "gateway/backend/eviction/evictor.h"
#include "gateway/backend/pending_changes.h"
#include "gateway/backend/row_cache.h"

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

namespace nokv::backend {

class EmbeddedBackend final : public Backend, private Evictable {
 public:
  // `db` and `clock` must outlive the backend. Returns Unimplemented if a newer version wrote the
  // keyspace, DataLoss if the keyspace is damaged. `cache_bytes` is the memory for a RowCache.
  // While the size limit is on, it takes half of that.
  static absl::StatusOr<std::unique_ptr<EmbeddedBackend>> Create(DB& db, Clock& clock,
                                                                 uint64_t cache_bytes = 0);

  void Execute(CommandBatch& commands, std::function<void()> done) override;

  bool is_behind() const override { return evictor_.is_behind() || is_behind_; }

  SizeLimit& size_limit() { return evictor_; }

  std::vector<DecodedKey> FindDueHashes() override {
    return changes_.due_hashes().Find(clock_.WallMillis()).value_or(std::vector<DecodedKey>());
  }

  // Sets the durability of later writes. The database's options may require a higher one.
  void set_durability(Durability durability) { durability_ = durability; }

  // Makes the running batch sync the log before it is done. If that fails, so do the batch's
  // commands that don't write.
  void RequestSync() { is_sync_requested_ = true; }

  // Sets Keyspace::kept_bytes_max().
  void set_kept_bytes_max(size_t bytes) { changes_.set_kept_bytes_max(bytes); }

  // Sets Keyspace::payload_bytes_max(), for a database whose rows go to a cluster later.
  void set_payload_bytes_max(size_t bytes) { changes_.set_payload_bytes_max(bytes); }

  absl::StatusOr<std::shared_ptr<Snapshot>> OpenSnapshot(
      const std::atomic<bool>& is_cancelled) override;

  // Sets Keyspace::now_ms() for one command, while keys still expire by the clock. Set it back to 0
  // before CommandBatch::Run() returns.
  void set_shown_time_ms(uint64_t time_ms) { changes_.set_shown_time_ms(time_ms); }

  KeyCounts Counts(int database) const override;

  uint64_t expired_keys() const override { return expired_keys_.load(std::memory_order_relaxed); }

 private:
  EmbeddedBackend(DB& db, Clock& clock, uint64_t cache_bytes)
      : db_(db),
        clock_(clock),
        cache_bytes_(cache_bytes),
        evictor_(db, clock, cache_bytes / 2),
        rows_(db, cache_bytes),
        changes_(db, rows_, clock),
        dropped_(db, evictor_) {}

  absl::Status Load();
  absl::Status LoadFormat();
  absl::StatusOr<KeyCounts> CountKeys(int database);
  absl::Status RunTogether(CommandBatch* commands);
  absl::Status Fetch(const CommandBatch& commands);
  void RunOneByOne(CommandBatch& commands);
  absl::Status Commit();
  void Sync(CommandBatch& commands);
  void ReportExpired();
  absl::Status WriteChanges();
  absl::Status WriteRows(const WriteOptions& options);
  void PublishCounts();
  void RemoveDropped(bool is_idle);

  KeyCounts ClientKeys() const override;
  absl::StatusOr<bool> RemoveGarbage() override;
  absl::StatusOr<uint64_t> Evict(std::span<const DecodedKey> keys) override;

  // How many expired keys may be removed before a batch with this number of commands.
  uint64_t ExpiredKeysMax(size_t commands) const;
  uint64_t ExpiringKeys() const;

  // Return how many keys they have removed.
  absl::StatusOr<uint64_t> RemoveExpired(uint64_t keys_max);
  absl::StatusOr<uint64_t> RemoveExpired(int database, uint64_t keys_max);

  DB& db_;
  Clock& clock_;
  Durability durability_ = Durability::kProcess;
  bool is_sync_requested_ = false;
  const uint64_t cache_bytes_;
  Evictor evictor_;
  RowCache rows_;
  PendingChanges changes_;
  CommandBatch* running_ = nullptr;  // The batch that Execute() runs.
  std::vector<KeyUse> uses_;
  std::vector<size_t> first_uses_;  // Index of each command's first key in uses_.
  WriteBatch batch_;
  AllCounts counts_{};
  AllCounts stored_counts_{};  // Counts in the engine; zeros for a database without a count record.

  // For each database: none of its objects expires before this time.
  std::array<uint64_t, kDatabases> next_expiry_ms_{};
  // For each database: the record of the expiry index at which the last batch has stopped, or
  // empty. Millions of keys can have the same expiry. Starting at their time, each batch would have
  // to skip the tombstones of all earlier ones.
  std::array<std::string, kDatabases> next_expiry_key_;
  bool is_behind_ = false;          // The last batch has removed as many expired keys as it could.
  uint64_t last_batch_ms_ = 0;      // When it began.
  uint64_t new_expiring_keys_ = 0;  // By how much its commands have raised the expiring keys.
  // Pauses expiry after a failure, which would otherwise fail every batch.
  uint64_t no_expiry_before_nanos_ = 0;

  DroppedCollections dropped_;  // Bypasses `rows_`: the records that it removes are never read.
  size_t changed_records_ = 0;  // Records that the last batch changed.
  uint64_t no_removal_before_nanos_ = 0;  // Pauses removals from dropped_ after a failure.

  struct SharedCounts {
    std::atomic<uint64_t> keys{0};
    std::atomic<uint64_t> expiring{0};
  };

  std::array<SharedCounts, kAllDatabases> published_;  // Copies of counts_ for other threads.
  std::atomic<uint64_t> expired_keys_{0};
};

}  // namespace nokv::backend
