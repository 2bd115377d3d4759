// Implements the keyspace for one run of a transaction's commands: their changes, over the data of
// a snapshot. A call that needs data which has not been fetched waits for it (fetcher.h).
//
// The stores use PD's time to decide what has expired. A command uses the same time to turn a time
// to live into an expiry. If that time is unknown, the command needs a snapshot, whose timestamp
// contains the time.
//
// Records of large collections are read without locks: whoever changes them also changes the object
// that owns them. Listed ranges have no locks either, so the commit checks them.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/arena.h"
#include "gateway/backend/changed_keys.h"
#include "gateway/backend/collection_caches.h"
#include "gateway/backend/key_page.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/record_changes.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fetcher.h"
#include "gateway/cluster/key_scan.h"
#include "gateway/cluster/losses.h"
#include "gateway/cluster/snapshot_data.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::cluster {

class TransactionKeyspace final : public backend::Keyspace {
 public:
  // A key that the commands have used.
  struct Entry {
    std::string key = {};     // Encoded.
    bool is_read = false;     // A command has seen the stored value.
    bool is_changed = false;  // `object` is new.
    std::optional<backend::Object> object = {};
  };

  // The arguments must outlive the keyspace. `now_ms` is PD's time, if it is known.
  TransactionKeyspace(Context& context, SnapshotData& data, Fetcher& fetcher,
                      std::optional<uint64_t> now_ms)
      : context_(context), data_(data), fetcher_(fetcher), now_ms_(now_ms) {}

  // Call this before each command.
  void BeginCommand(size_t number) {
    time_reader_.command = number;
    time_reader_.calls = 0;
  }

  // Completes the changes. Call this after the last command.
  absl::Status End();

  // In the order of their first uses.
  const std::deque<Entry>& entries() const { return entries_; }

  const backend::RecordChanges& record_changes() const { return record_changes_; }

  bool has_changes() const { return std::ranges::any_of(entries_, &Entry::is_changed); }

  // Returns the keys that were used since the last call. Some may be repeated.
  std::vector<const Entry*> TakeUsed() { return std::exchange(used_, {}); }

  // The ranges that the commands have listed, and the keys that they have read without a lock.
  const std::vector<client::KeyRange>& scanned() const { return scanned_; }

  const std::deque<Entry>& peeked() const { return peeked_; }

  // Returns the databases of such reads since the last call.
  Databases TakeUnlocked() { return std::exchange(unlocked_, {}); }

  // Upper bounds for the keys and records that were changed, and for their size.
  size_t changes() const { return entries_.size() + record_changes_.size(); }

  size_t changed_bytes() const { return changed_bytes_; }

  // Returns true if the commands have created the collection, so that nothing is stored in it yet.
  bool IsNew(const backend::Collection& collection) const {
    return data_.snapshot() && collection.id == data_.snapshot()->bits();
  }

  // Returns 0 if the time is unknown. Then the command fails before it has any effect.
  uint64_t now_ms() const override {
    has_asked_time_ = true;
    return now_ms_.value_or(0);
  }

  uint64_t ReadClockMicros() override;
  absl::StatusOr<const backend::Object*> Find(int database, std::string_view key) override;
  absl::StatusOr<const backend::Object*> Peek(int database, std::string_view key) override;
  absl::Status Put(int database, std::string_view key, const backend::Object& object) override;
  bool HasChanged(int database, std::string_view key) override;
  absl::StatusOr<bool> Remove(int database, std::string_view key) override;
  absl::StatusOr<std::optional<backend::AddOutcome>> Add(int database, std::string_view key,
                                                         int64_t delta) override;
  absl::Status Clear(std::optional<int> database) override;
  absl::StatusOr<std::string> ClearPart(std::optional<int> database,
                                        std::string_view from) override;
  absl::StatusOr<backend::KeyCounts> Count(int database) override;
  absl::StatusOr<backend::KeyCounts> Estimate(int database) override;
  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest& request) override;
  absl::StatusOr<backend::KeyStamp> Stamp(int database, std::string_view key) override;

  absl::StatusOr<bool> WasAnySet(std::span<const backend::AbsentKey> keys) override {
    return fetcher_.WasAnySet(keys);
  }

  backend::ScriptStore* script_store() override { return fetcher_.script_store(); }

  // transaction_records.cc
  absl::StatusOr<backend::Collection> NewCollection(int database, std::string_view key) override;
  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override;
  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override;
  void PutRecord(const backend::Collection& collection, std::string_view key,
                 std::string_view value) override;
  void PutRecordCopy(const backend::Collection& collection, std::string_view key,
                     std::string_view value) override;
  void RemoveRecord(const backend::Collection& collection, std::string_view key) override;

  // A cache lasts only for one run, unless the transaction passes it on (known_collections.h).
  std::unique_ptr<backend::CollectionCache>* CacheOf(
      const backend::Collection& collection) override {
    return caches_.Of(collection);
  }

  absl::Status Finish(const backend::Collection& collection) override {
    return caches_.Finish(*this, collection);
  }

  absl::Status Yield() override { return fetcher_.Step(kStepsPerYield); }

  uint64_t waited_nanos() const override { return fetcher_.waited_nanos(); }

  bool is_dry_run() const override { return fetcher_.is_dry_run(); }

  int format_max() const override { return context_.format_max.load(std::memory_order_relaxed); }

  std::string_view Keep(std::string_view bytes) override { return arena_.Copy(bytes); }

  std::shared_ptr<const std::string> Adopt(std::string value) override {
    return arena_.Adopt(std::move(value));
  }

  // The stored object is a few bytes larger than its payload. If only these bytes are too many, the
  // client library refuses the write.
  size_t payload_bytes_max() const override { return client::kValueBytesMax; }

  size_t changes_max() const override { return client::kTransactionKeysMax; }

  size_t kept_bytes() const override { return arena_.size_bytes() + arena_.owned_bytes(); }

  size_t kept_bytes_max() const override { return context_.options.read_bytes_max; }

  size_t computed_bytes() const override { return arena_.size_bytes() + arena_.adopted_bytes(); }

 private:
  static constexpr size_t kStepsPerYield = 16;
  static constexpr size_t kChunkBytes = 4 << 10;  // Most transactions need little memory.

  // The part of a range that has not been visited yet.
  struct Rest {
    backend::RecordRange range;  // Only its limits and its direction count.
    backend::EncodedRange bounds;
    size_t passed_rows = 0;  // Stored records, including those that changes hide.
    size_t passed_bytes = 0;
  };

  Entry& Enter(std::string encoded);
  absl::Status Read(Entry& entry);
  absl::Status RequireTime();
  absl::StatusOr<ScannedKeys> Scan(const KeyScan& scan);
  void NoteScan(const KeyScan& scan, const ScannedKeys& found);
  // `found` has all stored keys of the database, or of all databases.
  void RemoveAll(std::optional<int> database, ScannedKeys found);
  void RemoveFound(ScannedKeys found);
  std::vector<backend::KeyChange> ChangesFrom(const backend::ListRequest& request);
  void WantListedAfter(const std::string& key);

  void NoteRecordChange();
  absl::Status AwaitRecords(const backend::Collection& collection, const bool& has_arrived);
  static client::ScanRequest NextPageOf(const Rest& rest);
  // These return false if the visitor has ended the visit.
  absl::StatusOr<bool> Visit(Rest& rest, absl::FunctionRef<bool(const backend::Record&)> visit);
  bool VisitPart(const KnownRecords& known, const backend::EncodedRange& part, Rest& rest,
                 absl::FunctionRef<bool(const backend::Record&)> visit);

  Context& context_;
  SnapshotData& data_;
  Fetcher& fetcher_;
  const std::optional<uint64_t> now_ms_;
  mutable bool has_asked_time_ = false;
  TimeLog::Reader time_reader_;
  backend::Arena arena_{kChunkBytes};
  std::deque<Entry> entries_;
  std::deque<Entry> peeked_;  // They are not locked.
  std::vector<client::KeyRange> scanned_;
  Databases unlocked_;
  absl::flat_hash_map<std::string_view, Entry*> by_key_;
  backend::ChangedKeys<Entry> changed_;
  std::vector<const Entry*> used_;
  std::vector<std::string> listed_;  // The stored keys of the last List(), in order.
  size_t listed_ahead_ = 0;
  std::array<bool, backend::kAllDatabases> is_cleared_{};
  backend::CollectionCaches caches_;
  backend::RecordChanges record_changes_;
  uint32_t new_collections_ = 0;
  bool has_estimate_ = false;
  size_t changed_bytes_ = 0;
  size_t uncounted_steps_ = 0;  // Of calls that return no status.
};

}  // namespace nokv::cluster
