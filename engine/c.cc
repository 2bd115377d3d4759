#include "engine/c.h"

#include "engine/db.h"

#include <cstdlib>
#include <cstring>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// NOLINTBEGIN(readability-identifier-naming): names as usual in C.
struct nokv_options {
  nokv::Options options;
};

struct nokv_db {
  std::unique_ptr<nokv::DB> db;
};

struct nokv_batch {
  nokv::WriteBatch batch;
};

struct nokv_snapshot {
  std::unique_ptr<nokv::Snapshot> snapshot;
};

struct nokv_iterator {
  std::unique_ptr<nokv::Iterator> iterator;
};

struct nokv_transaction {
  std::unique_ptr<nokv::Transaction> transaction;
};

// NOLINTEND(readability-identifier-naming)

namespace {

char* Copy(std::string_view bytes) {
  char* const copy = static_cast<char*>(std::malloc(bytes.size() + 1));
  if (copy == nullptr) std::abort();
  if (!bytes.empty()) std::memcpy(copy, bytes.data(), bytes.size());
  copy[bytes.size()] = '\0';
  return copy;
}

char* ErrorOf(const absl::Status& status) {
  return status.ok() ? nullptr : Copy(status.ToString());
}

// `data` may be null if `size` is 0.
std::string_view View(const char* data, size_t size) {
  return size == 0 ? "" : std::string_view(data, size);
}

const nokv::Snapshot* SnapshotOf(const nokv_snapshot* snapshot) {
  return snapshot == nullptr ? nullptr : snapshot->snapshot.get();
}

char* Return(const absl::StatusOr<std::optional<std::string>>& found, char** value,
             size_t* value_size) {
  if (!found.ok()) return ErrorOf(found.status());
  *value = found->has_value() ? Copy(**found) : nullptr;
  *value_size = found->has_value() ? (*found)->size() : 0;
  return nullptr;
}

nokv_iterator* Iterate(nokv_db* db, const nokv::IteratorOptions& options) {
  return new nokv_iterator{db->db->NewIterator(options)};
}

}  // namespace

void nokv_free(void* memory) { std::free(memory); }

nokv_options* nokv_options_create() { return new nokv_options; }

void nokv_options_free(nokv_options* options) { delete options; }

void nokv_options_set_create_if_missing(nokv_options* options, int create) {
  options->options.create_if_missing = create != 0;
}

void nokv_options_set_read_only(nokv_options* options, int read_only) {
  options->options.read_only = read_only != 0;
}

void nokv_options_set_sync(nokv_options* options, int sync) {
  options->options.durability = sync != 0 ? nokv::Durability::kPower : nokv::Durability::kProcess;
}

void nokv_options_set_memory_bytes(nokv_options* options, uint64_t bytes) {
  options->options.memory_bytes = bytes;
}

void nokv_options_set_compression(nokv_options* options, int compression) {
  options->options.compression =
      compression == 0 ? nokv::Compression::kNone : nokv::Compression::kLz4;
}

void nokv_options_set_polling(nokv_options* options, int polling) {
  options->options.polling = polling != 0;
}

void nokv_options_set_direct_reads(nokv_options* options, int direct_reads) {
  options->options.direct_reads = direct_reads != 0;
}

char* nokv_open(const char* directory, const nokv_options* options, nokv_db** db) {
  nokv::Options chosen = options == nullptr ? nokv::Options() : options->options;
  chosen.directory = directory;
  auto opened = nokv::DB::Open(chosen);
  if (!opened.ok()) return ErrorOf(opened.status());
  *db = new nokv_db{*std::move(opened)};
  return nullptr;
}

void nokv_close(nokv_db* db) { delete db; }

char* nokv_set(nokv_db* db, const char* key, size_t key_size, const char* value,
               size_t value_size) {
  return ErrorOf(db->db->Set(View(key, key_size), View(value, value_size)));
}

char* nokv_set_with_ttl(nokv_db* db, const char* key, size_t key_size, const char* value,
                        size_t value_size, int64_t ttl_ms) {
  return ErrorOf(
      db->db->SetWithTTL(View(key, key_size), View(value, value_size), absl::Milliseconds(ttl_ms)));
}

char* nokv_delete(nokv_db* db, const char* key, size_t key_size) {
  return ErrorOf(db->db->Delete(View(key, key_size)));
}

char* nokv_delete_range(nokv_db* db, const char* start, size_t start_size, const char* end,
                        size_t end_size) {
  return ErrorOf(db->db->DeleteRange(View(start, start_size), View(end, end_size)));
}

char* nokv_get(nokv_db* db, const nokv_snapshot* snapshot, const char* key, size_t key_size,
               char** value, size_t* value_size) {
  return Return(db->db->Get(View(key, key_size), {.snapshot = SnapshotOf(snapshot)}), value,
                value_size);
}

char* nokv_sync(nokv_db* db) {
  std::promise<absl::Status> done;
  db->db->SyncLog([&done](absl::Status status) { done.set_value(std::move(status)); });
  return ErrorOf(done.get_future().get());
}

nokv_batch* nokv_batch_create() { return new nokv_batch; }

void nokv_batch_free(nokv_batch* batch) { delete batch; }

void nokv_batch_clear(nokv_batch* batch) { batch->batch.Clear(); }

void nokv_batch_set(nokv_batch* batch, const char* key, size_t key_size, const char* value,
                    size_t value_size) {
  batch->batch.Set(View(key, key_size), View(value, value_size));
}

void nokv_batch_set_with_ttl(nokv_batch* batch, const char* key, size_t key_size, const char* value,
                             size_t value_size, int64_t ttl_ms) {
  batch->batch.SetWithTTL(View(key, key_size), View(value, value_size), absl::Milliseconds(ttl_ms));
}

void nokv_batch_delete(nokv_batch* batch, const char* key, size_t key_size) {
  batch->batch.Delete(View(key, key_size));
}

void nokv_batch_delete_range(nokv_batch* batch, const char* start, size_t start_size,
                             const char* end, size_t end_size) {
  batch->batch.DeleteRange(View(start, start_size), View(end, end_size));
}

char* nokv_write(nokv_db* db, const nokv_batch* batch) {
  return ErrorOf(db->db->Write(batch->batch));
}

nokv_snapshot* nokv_snapshot_create(nokv_db* db) {
  return new nokv_snapshot{db->db->NewSnapshot()};
}

void nokv_snapshot_free(nokv_snapshot* snapshot) { delete snapshot; }

nokv_iterator* nokv_iterator_create(nokv_db* db, const nokv_snapshot* snapshot, const char* start,
                                    size_t start_size, const char* end, size_t end_size) {
  return Iterate(db, {.snapshot = SnapshotOf(snapshot),
                      .lower_bound = std::string(View(start, start_size)),
                      .upper_bound = std::string(View(end, end_size))});
}

nokv_iterator* nokv_iterator_create_prefix(nokv_db* db, const nokv_snapshot* snapshot,
                                           const char* prefix, size_t prefix_size) {
  return Iterate(
      db, {.snapshot = SnapshotOf(snapshot), .prefix = std::string(View(prefix, prefix_size))});
}

void nokv_iterator_free(nokv_iterator* iterator) { delete iterator; }

void nokv_iterator_seek_to_first(nokv_iterator* iterator) { iterator->iterator->SeekToFirst(); }

void nokv_iterator_seek_to_last(nokv_iterator* iterator) { iterator->iterator->SeekToLast(); }

void nokv_iterator_seek(nokv_iterator* iterator, const char* key, size_t key_size) {
  iterator->iterator->Seek(View(key, key_size));
}

void nokv_iterator_seek_for_prev(nokv_iterator* iterator, const char* key, size_t key_size) {
  iterator->iterator->SeekForPrev(View(key, key_size));
}

int nokv_iterator_valid(const nokv_iterator* iterator) {
  return iterator->iterator->Valid() ? 1 : 0;
}

void nokv_iterator_next(nokv_iterator* iterator) { iterator->iterator->Next(); }

void nokv_iterator_prev(nokv_iterator* iterator) { iterator->iterator->Prev(); }

const char* nokv_iterator_key(const nokv_iterator* iterator, size_t* size) {
  const std::string_view key = iterator->iterator->key();
  *size = key.size();
  return key.data();
}

const char* nokv_iterator_value(nokv_iterator* iterator, size_t* size) {
  const std::string_view value = iterator->iterator->value();
  *size = value.size();
  return value.empty() ? "" : value.data();
}

char* nokv_iterator_error(const nokv_iterator* iterator) {
  return ErrorOf(iterator->iterator->status());
}

nokv_transaction* nokv_transaction_begin(nokv_db* db) {
  return new nokv_transaction{db->db->BeginTransaction()};
}

void nokv_transaction_free(nokv_transaction* transaction) { delete transaction; }

char* nokv_transaction_get(nokv_transaction* transaction, const char* key, size_t key_size,
                           char** value, size_t* value_size) {
  return Return(transaction->transaction->Get(View(key, key_size)), value, value_size);
}

void nokv_transaction_set(nokv_transaction* transaction, const char* key, size_t key_size,
                          const char* value, size_t value_size) {
  transaction->transaction->Set(View(key, key_size), View(value, value_size));
}

void nokv_transaction_delete(nokv_transaction* transaction, const char* key, size_t key_size) {
  transaction->transaction->Delete(View(key, key_size));
}

char* nokv_transaction_commit(nokv_transaction* transaction) {
  return ErrorOf(transaction->transaction->Commit());
}

char* nokv_checkpoint(nokv_db* db, const char* directory) {
  return ErrorOf(db->db->Checkpoint(directory));
}

char* nokv_backup(nokv_db* db, const char* directory, uint32_t* id) {
  const auto info = db->db->Backup(directory);
  if (!info.ok()) return ErrorOf(info.status());
  if (id != nullptr) *id = info->id;
  return nullptr;
}

char* nokv_restore_backup(const char* directory, uint32_t id, const char* target) {
  return ErrorOf(nokv::RestoreBackup(directory, id, target));
}
