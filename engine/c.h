// The embedded database for C, and for languages that can call C. Link with -lnokv.
//
//   nokv_db* db = NULL;
//   char* error = nokv_open("./data", NULL, &db);
//   if (error == NULL) error = nokv_set(db, "hello", 5, "world", 5);
//   if (error != NULL) { fprintf(stderr, "%s\n", error); nokv_free(error); }
//   nokv_close(db);
//
// A function that can fail returns NULL on success. Otherwise it returns a text that begins with a
// code: "INVALID_ARGUMENT", "NOT_FOUND", "ALREADY_EXISTS", "FAILED_PRECONDITION", "DATA_LOSS",
// "RESOURCE_EXHAUSTED", "UNAVAILABLE", "ABORTED", "PERMISSION_DENIED", "UNIMPLEMENTED" or
// "INTERNAL". After a failure output parameters are unchanged. Free texts and values with
// nokv_free().
//
// Keys and values are bytes with a size, which may contain zeros. Ranges are [start, end).
// engine/db.h, the interface for C++, says more about each operation.
//
// Thread-safety: any number of threads may use a database, and read at the same snapshot. Options,
// batches, iterators and transactions belong to one thread at a time. Free everything that belongs
// to a database before nokv_close().
#pragma once

#include <stddef.h>
#include <stdint.h>

// NOLINTBEGIN(readability-identifier-naming): names as usual in C.
#ifdef __cplusplus
extern "C" {
#endif

typedef struct nokv_options nokv_options;
typedef struct nokv_db nokv_db;
typedef struct nokv_batch nokv_batch;
typedef struct nokv_snapshot nokv_snapshot;
typedef struct nokv_iterator nokv_iterator;
typedef struct nokv_transaction nokv_transaction;

// Frees a text or a value. NULL is allowed, here and in all other functions that free something.
void nokv_free(void* memory);

// --- Options. nokv_open() copies them, so later changes don't affect an open database.

nokv_options* nokv_options_create(void);
void nokv_options_free(nokv_options* options);
// If `create` is 0, opening a directory without a database fails. The default is 1.
void nokv_options_set_create_if_missing(nokv_options* options, int create);
void nokv_options_set_read_only(nokv_options* options, int read_only);
// If `sync` is 1, the default, each write waits until it survives a power loss. If it is 0, writes
// survive a crash of the process, and a power loss can take those of the last second.
void nokv_options_set_sync(nokv_options* options, int sync);
void nokv_options_set_memory_bytes(nokv_options* options, uint64_t bytes);
// 1: compresses new tables, which have keys and small values, with LZ4. Also compresses large
// values when they are copied into key order. The default is 0.
void nokv_options_set_compression(nokv_options* options, int compression);
// 0: threads that wait for the disk always sleep. With 1, the default, many of them poll instead.
void nokv_options_set_polling(nokv_options* options, int polling);
// 0: all reads use the page cache. With 1, the default, a database with more than twice as much
// data as memory reads values past it.
void nokv_options_set_direct_reads(nokv_options* options, int direct_reads);

// --- The database.

// `options` may be NULL.
char* nokv_open(const char* directory, const nokv_options* options, nokv_db** db);
void nokv_close(nokv_db* db);

char* nokv_set(nokv_db* db, const char* key, size_t key_size, const char* value, size_t value_size);
// The key expires after `ttl_ms` milliseconds, which must be at least 1.
char* nokv_set_with_ttl(nokv_db* db, const char* key, size_t key_size, const char* value,
                        size_t value_size, int64_t ttl_ms);
char* nokv_delete(nokv_db* db, const char* key, size_t key_size);
char* nokv_delete_range(nokv_db* db, const char* start, size_t start_size, const char* end,
                        size_t end_size);

// Reads the newest state if `snapshot` is NULL. If the key is absent, `*value` becomes NULL.
// Otherwise a zero byte follows the value.
char* nokv_get(nokv_db* db, const nokv_snapshot* snapshot, const char* key, size_t key_size,
               char** value, size_t* value_size);

// Waits until all writes made so far survive a power loss.
char* nokv_sync(nokv_db* db);

// --- Batches: changes that take effect together.

nokv_batch* nokv_batch_create(void);
void nokv_batch_free(nokv_batch* batch);
void nokv_batch_clear(nokv_batch* batch);
void nokv_batch_set(nokv_batch* batch, const char* key, size_t key_size, const char* value,
                    size_t value_size);
void nokv_batch_set_with_ttl(nokv_batch* batch, const char* key, size_t key_size, const char* value,
                             size_t value_size, int64_t ttl_ms);
void nokv_batch_delete(nokv_batch* batch, const char* key, size_t key_size);
void nokv_batch_delete_range(nokv_batch* batch, const char* start, size_t start_size,
                             const char* end, size_t end_size);

// Doesn't change the batch, so it can be written again.
char* nokv_write(nokv_db* db, const nokv_batch* batch);

// --- Snapshots and iterators.

nokv_snapshot* nokv_snapshot_create(nokv_db* db);
void nokv_snapshot_free(nokv_snapshot* snapshot);

// Iterates over a range of keys at `snapshot`, or at the newest state if that is NULL. An empty
// `start` or `end` means no bound. The iterator has no position until a seek function is called.
nokv_iterator* nokv_iterator_create(nokv_db* db, const nokv_snapshot* snapshot, const char* start,
                                    size_t start_size, const char* end, size_t end_size);
// Iterates over the keys that begin with `prefix`.
nokv_iterator* nokv_iterator_create_prefix(nokv_db* db, const nokv_snapshot* snapshot,
                                           const char* prefix, size_t prefix_size);
void nokv_iterator_free(nokv_iterator* iterator);

void nokv_iterator_seek_to_first(nokv_iterator* iterator);
void nokv_iterator_seek_to_last(nokv_iterator* iterator);
// Moves to the first key at or after `key`.
void nokv_iterator_seek(nokv_iterator* iterator, const char* key, size_t key_size);
// Moves to the last key at or before `key`.
void nokv_iterator_seek_for_prev(nokv_iterator* iterator, const char* key, size_t key_size);

// Returns 1 if the iterator is at a row. Call the functions below only then, except
// nokv_iterator_error().
int nokv_iterator_valid(const nokv_iterator* iterator);
void nokv_iterator_next(nokv_iterator* iterator);
void nokv_iterator_prev(nokv_iterator* iterator);
// The returned bytes belong to the iterator and are valid until its position changes.
const char* nokv_iterator_key(const nokv_iterator* iterator, size_t* size);
const char* nokv_iterator_value(nokv_iterator* iterator, size_t* size);
// Returns the error that stopped the iterator, or NULL if there was no error.
char* nokv_iterator_error(const nokv_iterator* iterator);

// --- Transactions, see engine/transaction.h. Free the transaction after the commit, too.

nokv_transaction* nokv_transaction_begin(nokv_db* db);
void nokv_transaction_free(nokv_transaction* transaction);
char* nokv_transaction_get(nokv_transaction* transaction, const char* key, size_t key_size,
                           char** value, size_t* value_size);
void nokv_transaction_set(nokv_transaction* transaction, const char* key, size_t key_size,
                          const char* value, size_t value_size);
void nokv_transaction_delete(nokv_transaction* transaction, const char* key, size_t key_size);
// Returns "ABORTED" if another write has changed a key that the transaction used. Then begin a new
// transaction.
char* nokv_transaction_commit(nokv_transaction* transaction);

// --- Copies.

// Creates a copy of the database in `directory`, which must not exist.
char* nokv_checkpoint(nokv_db* db, const char* directory);

// Adds a backup to a directory of backups. Sets `*id` unless `id` is NULL.
char* nokv_backup(nokv_db* db, const char* directory, uint32_t* id);
// Creates a database in `target`, which must be empty or absent.
char* nokv_restore_backup(const char* directory, uint32_t id, const char* target);

#ifdef __cplusplus
}
#endif
// NOLINTEND(readability-identifier-naming)
