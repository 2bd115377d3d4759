// Implements the keyspace for one batch of commands over the engine. Keeps in memory what the batch
// has read and changed, and builds one write batch from the changes.
//
// Keys that the commands name in advance are read from the engine together, before the batch runs.
// Any other key is read at its first use. Later commands of any client then find the key in memory.
// For a key that is only overwritten or removed, only its existence and expiry are read. Each
// change updates the key counts, and the batch stores the new counts with the changes. Each stored
// object with an expiry has one record in the expiry index, written and deleted in the same batch
// as the object.
//
// If a changed object no longer owns the collection that it had in the engine, and no other object
// of the batch owns it, the batch notes that the collection was dropped. Its records are removed
// later (dropped_collections.h).
//
// A full disk accepts only deletions. So a batch that only removes keys can delete the count
// records instead of updating them; without a record, the keys are counted at the next start. Such
// a batch can't store notes, so it also deletes the records of dropped collections.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/arena.h"
#include "gateway/backend/changed_keys.h"
#include "gateway/backend/collection_caches.h"
#include "gateway/backend/due_hashes.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/key_index.h"
#include "gateway/backend/key_page.h"
#include "gateway/backend/key_stamps.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/micros_clock.h"
#include "gateway/backend/pending_records.h"
#include "gateway/backend/row_cache.h"

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backend {

using AllCounts = std::array<KeyCounts, kAllDatabases>;

// A full disk accepts only kOnlyDeletes.
enum class BatchKind : uint8_t { kNormal, kOnlyDeletes };

class PendingChanges final : public Keyspace {
 public:
  // Write the built batches through `rows`.
  PendingChanges(DB& db, RowCache& rows, Clock& clock)
      : db_(db), rows_(rows), clock_(clock), records_(db, rows, arena_) {}

  // Sets the stored format. An old record of the format is replaced by the first write that changes
  // records.
  void set_format(const FormatRecord& format, bool is_old) {
    format_ = format;
    is_format_old_ = is_old;
  }

  // Drops all changes and starts again from the engine's state. `counts` are the current counts.
  // `stored` are the counts in the engine, with zeros for a database without a record.
  void Begin(uint64_t now_ms, const AllCounts& counts, const AllCounts& stored);

  // Reads the keys and members that a batch will need. `uses` must stay valid until Begin(). If
  // this or a function below fails, only Begin() may be called next.
  absl::Status Fetch(std::span<const KeyUse> uses);

  // Hint: the next command uses uses[first] and the keys after it, in about that order.
  void Expect(size_t first) {
    expected_ = first;
    if (first < first_members_.size()) records_.Await(first_members_[first]);
  }

  uint64_t now_ms() const override { return shown_time_ms_ != 0 ? shown_time_ms_ : now_ms_; }

  void set_shown_time_ms(uint64_t time_ms) { shown_time_ms_ = time_ms; }

  uint64_t ReadClockMicros() override { return clock_.Read(); }

  absl::StatusOr<const Object*> Find(int database, std::string_view key) override;
  absl::Status Put(int database, std::string_view key, const Object& object) override;
  absl::Status PutQuietly(int database, std::string_view key, const Object& object) override;
  bool HasChanged(int database, std::string_view key) override;
  absl::StatusOr<bool> Remove(int database, std::string_view key) override;
  absl::StatusOr<Collection> NewCollection(int database, std::string_view key) override;

  absl::Status ReadRecords(std::span<RecordRead> reads) override { return records_.Read(reads); }

  absl::Status VisitRecords(std::span<const RecordRange> ranges, RecordVisitor visit) override {
    return records_.Visit(ranges, visit);
  }

  void PutRecord(const Collection& collection, std::string_view key,
                 std::string_view value) override {
    records_.Set(collection, key, {.value = value});
  }

  void PutRecordCopy(const Collection& collection, std::string_view key,
                     std::string_view value) override {
    records_.SetCopy(collection, key, value);
  }

  void RemoveRecord(const Collection& collection, std::string_view key) override {
    records_.Set(collection, key, {.value = {}, .is_present = false});
  }

  std::unique_ptr<CollectionCache>* CacheOf(const Collection& collection) override {
    return caches_.Of(collection);
  }

  absl::Status Finish(const Collection& collection) override {
    return caches_.Finish(*this, collection);
  }

  absl::Status Clear(std::optional<int> database) override;
  absl::StatusOr<KeyCounts> Count(int database) override;
  absl::StatusOr<KeyPage> List(const ListRequest& request) override;
  absl::StatusOr<KeyStamp> Stamp(int database, std::string_view key) override;

  std::string_view Keep(std::string_view bytes) override { return arena_.Copy(bytes); }

  std::shared_ptr<const std::string> Adopt(std::string value) override {
    return arena_.Adopt(std::move(value));
  }

  size_t kept_bytes() const override { return arena_.size_bytes() + arena_.owned_bytes(); }

  size_t kept_bytes_max() const override { return kept_bytes_max_; }

  void set_kept_bytes_max(size_t bytes) { kept_bytes_max_ = bytes; }

  size_t payload_bytes_max() const override { return payload_bytes_max_; }

  void set_payload_bytes_max(size_t bytes) { payload_bytes_max_ = bytes; }

  size_t computed_bytes() const override { return arena_.size_bytes() + arena_.adopted_bytes(); }

  // Handles a due record of the expiry index: deletes the record, removes the object if it still
  // has this expiry, and updates the counts.
  absl::Status Expire(int database, uint64_t expiry_ms, std::string_view object_key);

  // Turns expired() on or off.
  void set_notes_expired(bool notes_expired) { notes_expired_ = notes_expired; }

  // The encoded keys of objects that were removed since Begin() because they had expired.
  const std::vector<std::string>& expired() const { return expired_; }

  // The same for hashes whose last fields had expired, with the number of these. It is always on.
  const std::vector<std::pair<std::string_view, uint64_t>>& ended_hashes() const {
    return ended_hashes_;
  }

  DueHashes& due_hashes() { return due_hashes_; }

  // True if there is something that must be written.
  bool has_changes() const { return has_changes_; }

  // True if the changes only remove keys.
  bool only_removes() const;

  // True if the changes only remove keys, or let them expire earlier.
  bool only_expires() const;

  // Stores the changes that the caches of collections have collected. Call this before Build().
  absl::Status FinishAll() { return caches_.Finish(*this); }

  // Replaces the contents of `batch` by the changes since Begin(). For kOnlyDeletes,
  // only_removes() must be true.
  void Build(WriteBatch* batch, BatchKind kind = BatchKind::kNormal);

  // Returns the dropped collections whose records still exist after the built batch is written.
  const std::vector<Collection>& dropped() const { return dropped_; }

  // The number of records that were changed since Begin().
  size_t changed_records() const { return records_.changes(); }

  // Call this after the built batch is written, or if there was nothing to write. Updates the
  // stamps of watched keys.
  void NoteWritten();

  const AllCounts& counts() const { return counts_; }

  // The counts in the engine after the built batch is written.
  const AllCounts& stored_counts() const { return stored_counts_; }

  // The earliest expiry that was set in the database since Begin(); UINT64_MAX if none.
  uint64_t earliest_expiry_ms(int database) const {
    return earliest_expiry_ms_[static_cast<size_t>(database)];
  }

 private:
  struct Entry {
    Entry(std::string_view encoded, int of_database) : key(encoded), database(of_database) {}

    std::string_view key;  // Encoded; in the arena.
    int database = 0;

    // State in the engine after the range deletions at the start of the batch.
    bool is_stored = false;
    uint64_t stored_expiry_ms = 0;
    uint64_t stored_due_ms = 0;  // See DueHashes.
    Collection stored_collection = {};
    std::string_view stored_header;  // The encoded object, if it has a collection.

    // Current state. An expired object is still present: it counts until it is removed.
    bool is_present = false;
    bool is_changed = false;
    bool is_complete = false;    // False: only the object's expiry is known.
    bool has_new_value = false;  // The object has changed in more than its expiry.
    Object object = {};
    uint64_t stamp = 0;  // Of the last Put() since Begin(); 0 if there was none.
  };

  std::string_view Encode(int database, std::string_view key);
  absl::StatusOr<Entry*> Load(int database, std::string_view key, bool wants_value = false);
  absl::StatusOr<Entry*> LoadEncoded(int database, Lookup lookup);
  Entry* FindExpected(int database, std::string_view key);
  // Returns the number of the key's entry. A new entry gets the old index_.size() as its number.
  uint32_t Enter(int database, std::string_view encoded);
  absl::Status FetchMembers();
  absl::Status TakeAnswer(const Lookup& lookup, Entry* entry);
  absl::Status Complete(Entry* entry);
  void SetObject(Entry& entry, const Object& object);
  void RemoveEntry(Entry& entry);
  void NoteIfExpired(const Entry& entry);
  void ClearDatabase(int database);
  absl::Status ReadRows(const ListRequest& request, PageSource* source);
  void AddEntry(const Entry& entry, WriteBatch* batch);
  void AddCounts(WriteBatch* batch, BatchKind kind);
  void AddCollections(WriteBatch* batch, BatchKind kind);

  bool IsVisible(const Entry& entry) const {
    return entry.is_present && (entry.object.expiry_ms == 0 || now_ms_ <= entry.object.expiry_ms);
  }

  KeyCounts& CountsOf(int database) { return counts_[static_cast<size_t>(database)]; }

  DB& db_;
  RowCache& rows_;  // Holds the payloads of objects that were not changed.
  MicrosClock clock_;
  uint64_t now_ms_ = 0;
  uint64_t shown_time_ms_ = 0;
  Arena arena_;
  KeyIndex index_;
  // Entries by number; the first index_.size() are in use. Addresses are stable.
  std::deque<Entry> entries_;
  ChangedKeys<Entry> changed_;
  std::vector<Lookup> lookups_;
  std::span<const KeyUse> uses_;
  std::vector<Entry*> used_;  // The entry of each key in uses_.
  size_t expected_ = 0;
  // For each key in uses_: the number of its first expected record. Empty if there are none.
  std::vector<size_t> first_members_;
  std::array<bool, kAllDatabases> is_cleared_{};
  std::vector<std::string> orphans_;  // Expiry records whose object is gone.
  bool notes_expired_ = false;        // Not reset by Begin().
  std::vector<std::string> expired_;
  std::vector<std::pair<std::string_view, uint64_t>> ended_hashes_;
  DueHashes due_hashes_{db_};
  AllCounts counts_;
  AllCounts counts_before_;
  AllCounts stored_before_;
  AllCounts stored_counts_;
  std::array<uint64_t, kAllDatabases> earliest_expiry_ms_{};
  bool has_changes_ = false;
  PendingRecords records_;
  CollectionCaches caches_;
  bool has_collections_ = false;  // An object in entries_ has records or expiring fields, or had.
  bool has_new_collections_ = false;
  bool stores_format_ = false;  // In the built batch.
  bool stores_chunks_ = false;  // An object in the built batch has chunks.
  bool stores_fields_ = false;  // One has expiring fields.
  bool omits_records_ = false;  // The built batch does, so the caches are ahead of the engine.
  bool is_format_old_ = false;  // Not reset by Begin().
  std::vector<Collection> dropped_;
  FormatRecord format_;  // Not reset by Begin(), because no ID is used twice.
  KeyStamps stamps_;     // Not reset by Begin().
  std::string scratch_;  // For AddEntry().

  size_t kept_bytes_max_ = kKeptBytesMax;
  size_t payload_bytes_max_ = SIZE_MAX;
};

// Moves an iterator over objects past the records of collections. Returns false at the end.
bool SkipRecords(Iterator& found);

}  // namespace nokv::backend
