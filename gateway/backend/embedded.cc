#include "gateway/backend/embedded.h"

#include "gateway/backend/count_record.h"
#include "gateway/backend/engine_expiry.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/key_encoding.h"
#include "lib/auth/users/user_store.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::backend {
namespace {

constexpr uint64_t kPauseAfterFailureNanos = 1'000'000'000;
constexpr size_t kBatchBytesKept = 4 << 20;
constexpr size_t kUsesKept = 32 << 10;

// See ExpiredKeysMax().
constexpr uint64_t kExpiredKeysPerBatch = 200;
constexpr uint64_t kExpiredKeysWhenIdle = 1000;
constexpr uint64_t kExpiredKeysPerMilli = 50;
constexpr uint64_t kExpiryMillisMax = 200;

// About how many records of dropped collections Execute() removes: before a batch with commands
// (more if the last batch changed many records), and before an empty batch.
constexpr size_t kDroppedRecordsPerRound = 1000;
constexpr size_t kDroppedRecordsWhenIdle = 10'000;

}  // namespace

absl::StatusOr<std::unique_ptr<EmbeddedBackend>> EmbeddedBackend::Create(DB& db, Clock& clock,
                                                                         uint64_t cache_bytes) {
  std::unique_ptr<EmbeddedBackend> backend(new EmbeddedBackend(db, clock, cache_bytes));
  RETURN_IF_ERROR(backend->Load());
  return backend;
}

absl::Status EmbeddedBackend::LoadFormat() {
  std::string record;
  ASSIGN_OR_RETURN(const bool has_format, db_.Get(ReadOptions{}, FormatKey(), &record));
  if (!has_format) return db_.Set(FormatKey(), EncodeFormat({}));
  ASSIGN_OR_RETURN(FormatRecord format, DecodeFormat(record));
  bool is_old = record != EncodeFormat(format);
  ASSIGN_OR_RETURN(const std::optional<std::string> user_settings, db_.Get(users::kRowsStart));
  if (user_settings.has_value() && !format.has_chunks_or_users) {
    // A batch has overwritten the format of the first user, and a crash has prevented the repair in
    // PendingChanges::NoteWritten(). A full disk must not prevent the start.
    format.has_chunks_or_users = true;
    is_old = !db_.Set(FormatKey(), EncodeFormat(format), {Durability::kPower}).ok();
  }
  changes_.set_format(format, is_old);
  if (format.next_collection > 1) dropped_.ExpectNotes();
  return absl::OkStatus();
}

absl::Status EmbeddedBackend::Load() {
  RETURN_IF_ERROR(LoadFormat());
  std::string value;
  for (int i = 0; i < kAllDatabases; ++i) {
    ASSIGN_OR_RETURN(const bool found, db_.Get(ReadOptions{}, CountKey(i), &value));
    KeyCounts& counts = counts_[static_cast<size_t>(i)];
    if (found) {
      RETURN_IF_ERROR(DecodeCounts(value, &counts));
      stored_counts_[static_cast<size_t>(i)] = counts;
    } else {
      ASSIGN_OR_RETURN(counts, CountKeys(i));
    }
  }
  PublishCounts();
  return absl::OkStatus();
}

// Counts the keys of a database without a count record. Such a database is empty, or its last
// changes were removals on a full disk. Keys with an expiry are counted in the expiry index,
// because the engine may have dropped their objects already.
absl::StatusOr<KeyCounts> EmbeddedBackend::CountKeys(int database) {
  KeyCounts counts;
  for (const char space : {kExpirySpace, kObjectSpace}) {
    const std::unique_ptr<Iterator> found =
        db_.NewIterator({.snapshot = nullptr,
                         .lower_bound = SpaceStart(space, database),
                         .upper_bound = SpaceEnd(space, database),
                         .keys_only = true});
    for (found->SeekToFirst(); found->Valid(); found->Next()) {
      if (space == kObjectSpace && !SkipRecords(*found)) break;
      if (space == kExpirySpace) ++counts.expiring;
      if (space == kExpirySpace || ObjectExpiryOf(found->expiry_ms()) == 0) ++counts.keys;
    }
    RETURN_IF_ERROR(found->status());
  }
  return counts;
}

void EmbeddedBackend::Execute(CommandBatch& commands, std::function<void()> done) {
  if (!dropped_.empty()) RemoveDropped(commands.size() == 0);
  running_ = &commands;
  changes_.set_notes_expired(commands.wants_expired_keys());
  rows_.Resize(evictor_.is_on() ? cache_bytes_ / 2 : cache_bytes_);
  if (evictor_.is_on()) evictor_.MakeRoom(*this);
  if (!RunTogether(&commands).ok()) {
    // First remove only the expired keys, because that frees space on a full disk.
    if (!RunTogether(nullptr).ok()) {
      no_expiry_before_nanos_ = clock_.MonotonicNanos() + kPauseAfterFailureNanos;
    }
    RunOneByOne(commands);
  }
  if (std::exchange(is_sync_requested_, false)) Sync(commands);
  done();
}

void EmbeddedBackend::Sync(CommandBatch& commands) {
  // DB::SyncLog() would wait for a background thread. Deleting a key that never exists syncs on
  // this one, also on a full disk.
  const absl::Status status = db_.Del(FormatKey() + "sync", {Durability::kPower});
  for (size_t i = 0; i < commands.size() && !status.ok(); ++i) {
    // The writes have taken effect, so they keep their replies.
    if (!commands.TraitsOf(i).may_write) commands.Fail(i, status);
  }
}

// Removes expired keys and runs the commands, if there are any, all in one write batch.
absl::Status EmbeddedBackend::RunTogether(CommandBatch* commands) {
  changes_.Begin(clock_.WallMillis(), counts_, stored_counts_);
  const std::array<uint64_t, kDatabases> next_expiry_before = next_expiry_ms_;
  const uint64_t expiring_before = ExpiringKeys();
  const size_t count = commands == nullptr ? 0 : commands->size();
  const uint64_t expired_max = ExpiredKeysMax(count);
  absl::StatusOr<uint64_t> expired = RemoveExpired(expired_max);
  const uint64_t ended_hashes = changes_.ended_hashes().size();
  absl::Status status = expired.status();
  if (status.ok() && count > 0) status = Fetch(*commands);
  for (size_t i = 0; i < count && status.ok(); ++i) {
    changes_.Expect(first_uses_[i]);
    status = commands->Run(i, changes_);
  }
  if (status.ok()) status = Commit();
  if (!status.ok()) {
    next_expiry_ms_ = next_expiry_before;
    for (std::string& key : next_expiry_key_) key.clear();
    is_behind_ = false;
    return status;
  }
  is_behind_ = *expired == expired_max;
  last_batch_ms_ = changes_.now_ms();
  new_expiring_keys_ = std::max(ExpiringKeys() + *expired, expiring_before) - expiring_before;
  if (*expired > 0) expired_keys_.fetch_add(*expired - ended_hashes, std::memory_order_relaxed);
  return absl::OkStatus();
}

absl::Status EmbeddedBackend::Fetch(const CommandBatch& commands) {
  uses_.clear();
  first_uses_.clear();
  if (uses_.capacity() > kUsesKept) uses_.shrink_to_fit();
  for (size_t i = 0; i < commands.size(); ++i) {
    first_uses_.push_back(uses_.size());
    commands.NameKeys(i, &uses_);
  }
  return changes_.Fetch(uses_);
}

void EmbeddedBackend::RunOneByOne(CommandBatch& commands) {
  for (size_t i = 0; i < commands.size(); ++i) {
    changes_.Begin(clock_.WallMillis(), counts_, stored_counts_);
    absl::Status status = commands.Run(i, changes_);
    if (status.ok()) status = Commit();
    if (!status.ok()) commands.Fail(i, status);
  }
}

absl::Status EmbeddedBackend::Commit() {
  if (!changes_.has_changes() && changes_.changed_records() == 0) {
    changes_.NoteWritten();
    return absl::OkStatus();
  }
  // Reads change records only to save work later (keyspace.h), so they don't fail with the write.
  if (const absl::Status written = WriteChanges(); !written.ok()) {
    return changes_.has_changes() ? written : absl::OkStatus();
  }
  changes_.NoteWritten();
  if (!changes_.expired().empty()) ReportExpired();
  for (const auto& [encoded, fields] : changes_.ended_hashes()) {
    const std::optional<DecodedKey> hash = DecodeObjectKey(encoded);
    if (hash) running_->NoteEndedHash(hash->database, hash->key, fields);
  }
  dropped_.Add(changes_.dropped());
  changed_records_ = changes_.changed_records();
  stored_counts_ = changes_.stored_counts();
  if (batch_.size_bytes() > kBatchBytesKept) batch_ = WriteBatch();

  for (int i = 0; i < kDatabases; ++i) {
    uint64_t& next = next_expiry_ms_[static_cast<size_t>(i)];
    if (changes_.earliest_expiry_ms(i) > next) continue;
    next = changes_.earliest_expiry_ms(i);
    next_expiry_key_[static_cast<size_t>(i)].clear();
  }
  if (counts_ != changes_.counts()) {
    counts_ = changes_.counts();
    PublishCounts();
  }
  return absl::OkStatus();
}

void EmbeddedBackend::ReportExpired() {
  for (const std::string& encoded : changes_.expired()) {
    if (const std::optional<DecodedKey> expired = DecodeObjectKey(encoded)) {
      running_->NoteExpired(expired->database, expired->key);
    }
  }
}

absl::Status EmbeddedBackend::WriteChanges() {
  RETURN_IF_ERROR(changes_.FinishAll());
  changes_.Build(&batch_);
  if (batch_.empty()) return absl::OkStatus();
  const WriteOptions options{.durability = durability_};
  absl::Status status = WriteRows(options);
  if (!absl::IsResourceExhausted(status)) return status;
  if (!changes_.only_removes()) {
    if (!changes_.only_expires()) return status;
    return WriteRows({.durability = durability_, .only_replaces = true});
  }
  // A full disk accepts deletions, but not the new counts.
  changes_.Build(&batch_, BatchKind::kOnlyDeletes);
  return WriteRows(options);
}

absl::Status EmbeddedBackend::WriteRows(const WriteOptions& options) {
  return evictor_.Write(batch_, [&] { return rows_.Write(batch_, options); });
}

KeyCounts EmbeddedBackend::ClientKeys() const {
  KeyCounts sum{.expiring = ExpiringKeys()};
  for (const KeyCounts& counts : std::span(counts_).first(kDatabases)) sum.keys += counts.keys;
  return sum;
}

absl::StatusOr<bool> EmbeddedBackend::RemoveGarbage() {
  if (dropped_.empty()) return false;
  RETURN_IF_ERROR(dropped_.Remove(kDroppedRecordsPerRound));
  return true;
}

absl::StatusOr<uint64_t> EmbeddedBackend::Evict(std::span<const DecodedKey> keys) {
  changes_.Begin(clock_.WallMillis(), counts_, stored_counts_);
  uses_.clear();
  for (const DecodedKey& key : keys) {
    uses_.push_back({.database = key.database, .key = key.key, .wants_value = false});
  }
  RETURN_IF_ERROR(changes_.Fetch(uses_));
  std::vector<const DecodedKey*> evicted;
  for (const DecodedKey& key : keys) {
    ASSIGN_OR_RETURN(const bool was_live, changes_.Remove(key.database, key.key));
    if (was_live) evicted.push_back(&key);
  }
  RETURN_IF_ERROR(Commit());
  for (const DecodedKey* const key : evicted) running_->NoteEvicted(key->database, key->key);
  const size_t expired = keys.size() - evicted.size() - changes_.ended_hashes().size();
  expired_keys_.fetch_add(expired, std::memory_order_relaxed);
  return evicted.size();
}

// Removes records of dropped collections, more than the commands create. Otherwise they would pile
// up while clients create and delete large collections all the time.
void EmbeddedBackend::RemoveDropped(bool is_idle) {
  if (clock_.MonotonicNanos() < no_removal_before_nanos_) return;
  const size_t records_max =
      is_idle ? kDroppedRecordsWhenIdle : std::max(kDroppedRecordsPerRound, 2 * changed_records_);
  if (dropped_.Remove(records_max).ok()) return;
  no_removal_before_nanos_ = clock_.MonotonicNanos() + kPauseAfterFailureNanos;
}

// Clients wait while expired keys are removed, so a batch removes few. But the number grows with
// the work of the commands. Then expiry keeps up with any load, and takes only a share of the time.
uint64_t EmbeddedBackend::ExpiredKeysMax(size_t commands) const {
  const uint64_t least = commands == 0 ? kExpiredKeysWhenIdle : kExpiredKeysPerBatch;
  if (!is_behind_) return least;
  const uint64_t passed_ms = std::max(changes_.now_ms(), last_batch_ms_) - last_batch_ms_;
  return std::max({least, 2 * new_expiring_keys_,
                   std::min(passed_ms, kExpiryMillisMax) * kExpiredKeysPerMilli});
}

uint64_t EmbeddedBackend::ExpiringKeys() const {
  uint64_t keys = 0;
  for (const KeyCounts& counts : counts_) keys += counts.expiring;
  return keys;
}

absl::StatusOr<uint64_t> EmbeddedBackend::RemoveExpired(uint64_t keys_max) {
  uint64_t removed = 0;
  if (no_expiry_before_nanos_ != 0 && clock_.MonotonicNanos() < no_expiry_before_nanos_) {
    return removed;
  }
  for (int i = 0; i < kDatabases && removed < keys_max; ++i) {
    const auto index = static_cast<size_t>(i);
    if (counts_[index].expiring == 0 || next_expiry_ms_[index] >= changes_.now_ms()) continue;
    ASSIGN_OR_RETURN(const uint64_t count, RemoveExpired(i, keys_max - removed));
    removed += count;
  }
  return removed;
}

absl::StatusOr<uint64_t> EmbeddedBackend::RemoveExpired(int database, uint64_t keys_max) {
  uint64_t& next_expiry_ms = next_expiry_ms_[static_cast<size_t>(database)];
  std::string& next_key = next_expiry_key_[static_cast<size_t>(database)];
  if (next_key.empty()) next_key = ExpiryKeyBound(database, next_expiry_ms);
  const std::unique_ptr<Iterator> records =
      db_.NewIterator({.snapshot = nullptr,
                       .lower_bound = std::exchange(next_key, std::string()),
                       .upper_bound = SpaceEnd(kExpirySpace, database),
                       .keys_only = true});
  uint64_t removed = 0;
  for (records->SeekToFirst(); records->Valid(); records->Next()) {
    const std::optional<DecodedExpiry> record = DecodeExpiryKey(records->key());
    if (!record) {
      return DataLossError("the expiry index of database {} has an invalid record of {} bytes",
                           database, records->key().size());
    }
    next_expiry_ms = record->expiry_ms;
    if (record->expiry_ms >= changes_.now_ms()) return removed;
    if (removed == keys_max) {
      next_key = records->key();
      return removed;
    }
    RETURN_IF_ERROR(changes_.Expire(database, record->expiry_ms, record->object_key));
    ++removed;
  }
  RETURN_IF_ERROR(records->status());
  next_expiry_ms = UINT64_MAX;
  return removed;
}

KeyCounts EmbeddedBackend::Counts(int database) const {
  const SharedCounts& counts = published_[static_cast<size_t>(database)];
  return {.keys = counts.keys.load(std::memory_order_relaxed),
          .expiring = counts.expiring.load(std::memory_order_relaxed)};
}

void EmbeddedBackend::PublishCounts() {
  for (size_t i = 0; i < counts_.size(); ++i) {
    published_[i].keys.store(counts_[i].keys, std::memory_order_relaxed);
    published_[i].expiring.store(counts_[i].expiring, std::memory_order_relaxed);
  }
}

}  // namespace nokv::backend
