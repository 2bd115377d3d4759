// The interface through which commands read and change the data: 16 numbered databases of typed
// objects. A command sees the changes of all earlier commands, even those that are not written yet.
//
// Commands are plain functions over this interface. A backend may run a command again, after a
// failed write or a conflict. So a command may change only the keyspace and its reply.
//
// On a cluster, a function that reads or changes data may suspend the command until its data has
// arrived. Other commands run meanwhile, on the same thread but over other keyspaces.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "gateway/backend/collection.h"

#include <climits>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::backend {

inline constexpr int kDatabases = 16;

// The database after those of the clients. It has what belongs to no client's key, such as
// libraries of functions. Clear() never removes its keys. On a cluster, commands that only read
// them don't lock them: otherwise the calls of all functions would wait for each other.
inline constexpr int kSystemDatabase = kDatabases;
inline constexpr int kAllDatabases = kDatabases + 1;

// These numbers are stored in objects, so they are never reused.
enum class ObjectType : uint8_t {
  kString = 1,
  kList = 2,
  kSet = 3,
  kSortedSet = 4,
  kHash = 5,
  kStream = 6
};

// The stored fields of a hash that have an expiry, including expired ones.
struct ExpiringFields {
  explicit operator bool() const { return count != 0; }

  void Add(uint64_t expiry_ms) {
    if (count++ == 0 || expiry_ms < first_ms) first_ms = expiry_ms;
    if (expiry_ms > last_ms) last_ms = expiry_ms;
  }

  uint64_t count = 0;
  uint64_t first_ms = 0;
  uint64_t last_ms = 0;
  uint64_t key_expiry_ms = 0;  // See Object::key_expiry_ms().
  bool are_all = false;        // The hash has no other fields, so it ends with the last one.
};

struct Object {
  // The expiry that clients have given the key. `expiry_ms` differs only if ends_with_fields().
  uint64_t key_expiry_ms() const { return fields ? fields.key_expiry_ms : expiry_ms; }

  void SetKeyExpiry(uint64_t time_ms) {
    if (fields) fields.key_expiry_ms = time_ms;
    expiry_ms = ends_with_fields() ? fields.last_ms : time_ms;
  }

  // True for a hash whose fields all expire before its key does.
  bool ends_with_fields() const {
    return fields.are_all && (fields.key_expiry_ms == 0 || fields.last_ms < fields.key_expiry_ms);
  }

  ObjectType type = ObjectType::kString;
  bool has_chunks = false;     // The collection may have records of format 4 (format_record.h).
  Collection collection = {};  // The records that the object owns, if it has any.
  uint64_t expiry_ms = 0;      // Unix milliseconds after which the object is gone; 0 for never.
  std::string_view payload;
  // Set if the payload is a string from Adopt(). The string is freed with its last owner.
  std::shared_ptr<const std::string> owner = {};
  ExpiringFields fields = {};
};

// The number of keys, and how many of them have an expiry. An expired key counts until it is
// removed, usually within milliseconds.
struct KeyCounts {
  uint64_t keys = 0;
  uint64_t expiring = 0;

  friend bool operator==(const KeyCounts&, const KeyCounts&) = default;
};

// The members of a set, a hash or a sorted set that a command will look up by their names.
struct NamedMembers {
  std::span<const std::string_view> words = {};  // Every `step`-th word, from the first on.
  size_t step = 1;
  bool wants_scores = false;  // The command needs the scores of a sorted set.
};

// A key that a command will use.
struct KeyUse {
  int database = 0;
  std::string_view key;       // Not too long: see KeyFits().
  bool wants_value = true;    // False: the command overwrites or removes whatever is there.
  bool is_blind = false;      // The command overwrites the key and ignores whether it exists.
  NamedMembers members = {};  // Of the value at the key.
};

// Chooses keys by their names.
struct KeyFilter {
  // Null matches every key.
  bool (*matches)(std::string_view pattern, std::string_view key) = nullptr;
  std::string_view pattern = {};  // Must stay valid until the batch ends.

  friend bool operator==(const KeyFilter&, const KeyFilter&) = default;
};

// A request to list keys of a database in the order of SCAN: by their places (key_encoding.h).
struct ListRequest {
  int database = 0;
  uint64_t cursor = 0;         // The place to begin at.
  size_t keys_max = SIZE_MAX;  // A page has more keys only if their places are equal.
  KeyFilter filter = {};       // Keys that don't match don't count towards `keys_max`.
  bool wants_types = false;    // Slower: the values must be read.
};

struct KeyPage {
  std::vector<std::string> keys;
  std::vector<ObjectType> types;  // Of the keys; empty if the request doesn't want them.
  uint64_t next_cursor = 0;       // Where the next page begins; 0 after the last page.
};

// The state of a key, for WATCH. If two stamps of a key are equal, it was not set in between,
// unless the first one has `absent_at`.
struct KeyStamp {
  uint64_t number = 0;
  bool exists = false;
  std::shared_ptr<const uint64_t> hold = {};  // Keeps the key watched until the last comparison.
  uint64_t absent_at = 0;  // If set, only Keyspace::WasAnySet() knows what has happened since.

  friend bool operator==(const KeyStamp& a, const KeyStamp& b) {
    return a.number == b.number && a.exists == b.exists;
  }
};

struct AbsentKey {
  int database = 0;
  std::string_view key;
  uint64_t absent_at = 0;  // From its stamp.
};

// Why Add() changed nothing.
enum class AddRefusal : uint8_t { kWrongType, kNotAnInteger, kOverflow };

using AddOutcome = std::variant<int64_t, AddRefusal>;

inline constexpr size_t kKeptBytesMax = 1 << 30;  // The program sets one that suits its memory.

class Keyspace;
class ScriptStore;

// The cache of one collection. Each type of values has its own kind: see Keyspace::CacheOf().
class CollectionCache {
 public:
  virtual ~CollectionCache() = default;

  // Commands may collect changes here instead of storing each in the records. Finish() stores all
  // of them, so that a batch with many commands needs one calculation.
  virtual absl::Status Finish(Keyspace& keyspace) = 0;

  // The size in memory.
  virtual size_t bytes() const = 0;
};

class Keyspace {
 public:
  virtual ~Keyspace() = default;

  // The time for all expiry decisions of this command, in Unix milliseconds.
  virtual uint64_t now_ms() const = 0;

  // The time for TIME, in Unix microseconds. Unlike now_ms(), it advances while commands run.
  virtual uint64_t ReadClockMicros() { return now_ms() * 1000; }

  // Returns null if the key is absent, expired, or too long to be stored. The object is valid until
  // the key changes or the batch ends.
  virtual absl::StatusOr<const Object*> Find(int database, std::string_view key) = 0;

  // As Find(), for a command that may read any number of keys. Beyond 10,000 keys, a cluster
  // checks them at the commit instead of locking them.
  virtual absl::StatusOr<const Object*> Peek(int database, std::string_view key) {
    return Find(database, key);
  }

  // Stores the object. The key must fit (KeyFits()). A payload without an owner must stay valid
  // until the batch ends: command arguments do, and Keep() copies any other payload. If the
  // object's expiry has passed, the key is removed.
  virtual absl::Status Put(int database, std::string_view key, const Object& object) = 0;

  // Like Put() for a key that exists, but clients that watch or track the key don't notice the
  // change. If a backend can't do this, it does a normal Put().
  virtual absl::Status PutQuietly(int database, std::string_view key, const Object& object) {
    return Put(database, key, object);
  }

  // Returns true if an earlier command of the same batch or transaction has changed the key, which
  // must exist.
  virtual bool HasChanged(int /*database*/, std::string_view /*key*/) { return false; }

  // Returns true if the key existed.
  virtual absl::StatusOr<bool> Remove(int database, std::string_view key) = 0;

  // Adds to the integer stored at the key (0 if absent) and keeps its expiry. Returns nullopt if
  // the backend has no faster way than Find() and Put(): the caller must then use these. The
  // addition must be the command's only change, so commands of a MULTI block don't call this.
  virtual absl::StatusOr<std::optional<AddOutcome>> Add(int /*database*/, std::string_view /*key*/,
                                                        int64_t /*delta*/) {
    return std::nullopt;
  }

  // --- Records of large collections (collection.h).
  //
  // Each collection belongs to one object. When the object is removed, or replaced by one without
  // this collection, the records are removed too. An object can move to another key, but two
  // objects can't share a collection. Changes of records take effect only if the same command also
  // calls Put() or PutQuietly() for the object, even if its payload stays the same. So transactions
  // see each change as a change of the key. There is one exception: an embedded database also tries
  // to store the records of a collection whose cache was used. So a command that only reads can
  // finish work that earlier ones have put off. If that can't be stored, the cache is dropped.

  // Creates an empty collection for an object at this key.
  virtual absl::StatusOr<Collection> NewCollection(int database, std::string_view key) = 0;

  // Reads several records together. On a cluster each call can take a round trip, so a command
  // should ask for all records that it needs in one call.
  virtual absl::Status ReadRecords(std::span<RecordRead> reads) = 0;

  // Visits the records of several ranges. On a cluster, their beginnings are read together.
  virtual absl::Status VisitRecords(std::span<const RecordRange> ranges, RecordVisitor visit) = 0;

  // The key must fit (RecordKeyFits()) and is copied. The value must stay valid until the batch
  // ends, as with Put().
  virtual void PutRecord(const Collection& collection, std::string_view key,
                         std::string_view value) = 0;
  virtual void RemoveRecord(const Collection& collection, std::string_view key) = 0;

  // As PutRecord(), but copies the value. It may overwrite the record's earlier copy, so that many
  // changes of one record need little memory. Values that were read from the record become invalid.
  virtual void PutRecordCopy(const Collection& collection, std::string_view key,
                             std::string_view value) {
    PutRecord(collection, key, Keep(value));
  }

  // Returns the pointer that owns the cache of this collection. If it is empty, the caller may
  // create a cache. The pointer's address is valid until the next call. The keyspace may drop the
  // cache after any batch. Returns null if the keyspace has no caches.
  virtual std::unique_ptr<CollectionCache>* CacheOf(const Collection& /*collection*/) {
    return nullptr;
  }

  // Stores the changes that the cache of this collection has collected. Call this before copying
  // the records. Before the keyspace writes a batch, it does this for all collections.
  virtual absl::Status Finish(const Collection& /*collection*/) { return absl::OkStatus(); }

  // --- Databases.

  // Removes every key of one database, or of all databases of the clients.
  virtual absl::Status Clear(std::optional<int> database) = 0;

  // Like Clear(), but may remove only a part of the keys, beginning at the place `from`. Returns
  // the place at which the next part begins. The empty place is both the beginning and the end.
  virtual absl::StatusOr<std::string> ClearPart(std::optional<int> database,
                                                std::string_view /*from*/) {
    RETURN_IF_ERROR(Clear(database));
    return std::string();
  }

  virtual absl::StatusOr<KeyCounts> Count(int database) = 0;

  // As Count(), but it may be inexact, and it never takes long.
  virtual absl::StatusOr<KeyCounts> Estimate(int database) { return Count(database); }

  virtual absl::StatusOr<KeyPage> List(const ListRequest& request) = 0;

  virtual absl::StatusOr<KeyStamp> Stamp(int database, std::string_view key) = 0;

  // Returns true if one of the keys may have been set since it was absent. Call Stamp() for each
  // of them first.
  virtual absl::StatusOr<bool> WasAnySet(std::span<const AbsentKey> /*keys*/) { return false; }

  // Returns null in an embedded database, and in a trial run.
  virtual ScriptStore* script_store() { return nullptr; }

  // --- Long commands.

  // Call this often while computing for long. On a cluster it lets other commands run now and then.
  // After an error the command must end.
  virtual absl::Status Yield() { return absl::OkStatus(); }

  // For how long commands over this keyspace were suspended, in total.
  virtual uint64_t waited_nanos() const { return 0; }

  // True in a trial run, which only finds out what data the commands will need. Its replies and
  // changes are dropped. It never waits for data: keys that are not fetched yet seem absent, and
  // reads of such records return Cancelled. The command should go on if it can ask for more data.
  virtual bool is_dry_run() const { return false; }

  // --- Memory and limits.

  // The newest format of Redis data (format_record.h) that commands may write.
  virtual int format_max() const { return INT_MAX; }

  // Returns a copy of `bytes` that is valid until the batch ends.
  virtual std::string_view Keep(std::string_view bytes) = 0;

  // Takes over a large payload without copying it. It is freed early if the batch replaces the
  // object.
  virtual std::shared_ptr<const std::string> Adopt(std::string value) {
    return std::make_shared<const std::string>(std::move(value));
  }

  // Put() fails for a larger payload, so commands check this before they compute one.
  virtual size_t payload_bytes_max() const { return SIZE_MAX; }

  // A command that changes more keys than this fails. One that changes more records of a
  // collection copies it.
  virtual size_t changes_max() const { return SIZE_MAX; }

  // Returns how much memory the batch uses for keys and computed values.
  virtual size_t kept_bytes() const { return 0; }

  // A command that would keep more bytes of elements in memory fails.
  virtual size_t kept_bytes_max() const { return kKeptBytesMax; }

  // Returns kept_bytes() plus the size of computed values that were replaced and freed.
  virtual size_t computed_bytes() const { return 0; }
};

}  // namespace nokv::backend
