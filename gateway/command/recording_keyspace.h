// Forwards all calls to another keyspace, and records which keys a command changes. Keyspace events
// and the messages of CLIENT TRACKING are derived from these changes (key_events.h).
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/keyspace.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::command {

struct ChangedKey {
  int database = 0;
  std::string_view key;     // A view of the word that the command has passed.
  bool is_new = false;      // The key was absent before. Set only with `finds_new_keys`.
  bool is_present = false;  // False: the command has removed the key.
  uint64_t expiry_ms = 0;
  bool is_quiet = false;  // Tracking must not notice the change.
};

struct RecordingOptions {
  bool finds_new_keys = false;  // Costs a read before each write.
  bool notes_misses = false;
};

class RecordingKeyspace final : public backend::Keyspace {
 public:
  RecordingKeyspace(backend::Keyspace& keyspace, const RecordingOptions& options)
      : keyspace_(keyspace), options_(options) {}

  // Returns the changes in their order.
  const std::vector<ChangedKey>& changes() const { return changes_; }

  // Returns the absent keys that the command has looked up.
  const std::vector<std::string_view>& misses() const { return misses_; }

  // Returns true if the command has removed a whole database.
  bool has_cleared() const { return has_cleared_; }

  uint64_t now_ms() const override { return keyspace_.now_ms(); }

  absl::StatusOr<const backend::Object*> Find(int database, std::string_view key) override {
    absl::StatusOr<const backend::Object*> object = keyspace_.Find(database, key);
    if (options_.notes_misses && object.ok() && *object == nullptr) misses_.push_back(key);
    return object;
  }

  absl::StatusOr<const backend::Object*> Peek(int database, std::string_view key) override {
    return options_.notes_misses ? Find(database, key) : keyspace_.Peek(database, key);
  }

  absl::Status Put(int database, std::string_view key, const backend::Object& object) override {
    ASSIGN_OR_RETURN(const bool is_new, IsNew(database, key));
    const uint64_t expiry_ms = object.expiry_ms;
    RETURN_IF_ERROR(keyspace_.Put(database, key, object));
    ChangedKey& change = ChangeOf(database, key, is_new);
    change.is_present = expiry_ms == 0 || expiry_ms >= keyspace_.now_ms();
    change.expiry_ms = expiry_ms;
    change.is_quiet = false;
    return absl::OkStatus();
  }

  absl::Status PutQuietly(int database, std::string_view key,
                          const backend::Object& object) override {
    RETURN_IF_ERROR(keyspace_.PutQuietly(database, key, object));
    const size_t changes = changes_.size();
    ChangedKey& change = ChangeOf(database, key, false);
    change.is_present = true;
    change.expiry_ms = object.expiry_ms;
    if (changes_.size() > changes) change.is_quiet = true;
    return absl::OkStatus();
  }

  bool HasChanged(int database, std::string_view key) override {
    return keyspace_.HasChanged(database, key);
  }

  absl::StatusOr<bool> Remove(int database, std::string_view key) override {
    ASSIGN_OR_RETURN(const bool was_there, keyspace_.Remove(database, key));
    if (was_there) changes_.push_back({.database = database, .key = key});
    return was_there;
  }

  absl::StatusOr<std::optional<backend::AddOutcome>> Add(int database, std::string_view key,
                                                         int64_t delta) override {
    if (options_.finds_new_keys) return std::optional<backend::AddOutcome>();
    ASSIGN_OR_RETURN(const std::optional<backend::AddOutcome> outcome,
                     keyspace_.Add(database, key, delta));
    if (outcome && std::holds_alternative<int64_t>(*outcome)) {
      changes_.push_back({.database = database, .key = key, .is_present = true});
    }
    return outcome;
  }

  absl::StatusOr<backend::Collection> NewCollection(int database, std::string_view key) override {
    return keyspace_.NewCollection(database, key);
  }

  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override {
    return keyspace_.ReadRecords(reads);
  }

  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override {
    return keyspace_.VisitRecords(ranges, visit);
  }

  void PutRecord(const backend::Collection& collection, std::string_view key,
                 std::string_view value) override {
    keyspace_.PutRecord(collection, key, value);
  }

  void PutRecordCopy(const backend::Collection& collection, std::string_view key,
                     std::string_view value) override {
    keyspace_.PutRecordCopy(collection, key, value);
  }

  void RemoveRecord(const backend::Collection& collection, std::string_view key) override {
    keyspace_.RemoveRecord(collection, key);
  }

  std::unique_ptr<backend::CollectionCache>* CacheOf(
      const backend::Collection& collection) override {
    return keyspace_.CacheOf(collection);
  }

  absl::Status Finish(const backend::Collection& collection) override {
    return keyspace_.Finish(collection);
  }

  // Redis sends no events for removed databases.
  absl::Status Clear(std::optional<int> database) override {
    has_cleared_ = true;
    return keyspace_.Clear(database);
  }

  absl::StatusOr<std::string> ClearPart(std::optional<int> database,
                                        std::string_view from) override {
    has_cleared_ = true;
    return keyspace_.ClearPart(database, from);
  }

  absl::StatusOr<backend::KeyCounts> Count(int database) override {
    return keyspace_.Count(database);
  }

  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest& request) override {
    return keyspace_.List(request);
  }

  absl::StatusOr<backend::KeyStamp> Stamp(int database, std::string_view key) override {
    return keyspace_.Stamp(database, key);
  }

  absl::StatusOr<bool> WasAnySet(std::span<const backend::AbsentKey> keys) override {
    return keyspace_.WasAnySet(keys);
  }

  backend::ScriptStore* script_store() override { return keyspace_.script_store(); }

  std::string_view Keep(std::string_view bytes) override { return keyspace_.Keep(bytes); }

  std::shared_ptr<const std::string> Adopt(std::string value) override {
    return keyspace_.Adopt(std::move(value));
  }

  uint64_t ReadClockMicros() override { return keyspace_.ReadClockMicros(); }

  absl::StatusOr<backend::KeyCounts> Estimate(int database) override {
    return keyspace_.Estimate(database);
  }

  absl::Status Yield() override { return keyspace_.Yield(); }

  uint64_t waited_nanos() const override { return keyspace_.waited_nanos(); }

  bool is_dry_run() const override { return keyspace_.is_dry_run(); }

  int format_max() const override { return keyspace_.format_max(); }

  size_t payload_bytes_max() const override { return keyspace_.payload_bytes_max(); }

  size_t changes_max() const override { return keyspace_.changes_max(); }

  size_t kept_bytes() const override { return keyspace_.kept_bytes(); }

  size_t kept_bytes_max() const override { return keyspace_.kept_bytes_max(); }

  size_t computed_bytes() const override { return keyspace_.computed_bytes(); }

 private:
  // Returns the entry for a change of the key. A command can store a key several times, for example
  // when a set becomes large. That is one change if `key` is the same word of the command. But MSET
  // can name a key twice, and these are two changes.
  ChangedKey& ChangeOf(int database, std::string_view key, bool is_new) {
    const bool is_same = !changes_.empty() && changes_.back().database == database &&
                         changes_.back().key.data() == key.data();
    if (!is_same) changes_.push_back({.database = database, .key = key, .is_new = is_new});
    return changes_.back();
  }

  absl::StatusOr<bool> IsNew(int database, std::string_view key) {
    if (!options_.finds_new_keys) return false;
    ASSIGN_OR_RETURN(const backend::Object* object, keyspace_.Find(database, key));
    return object == nullptr;
  }

  backend::Keyspace& keyspace_;
  const RecordingOptions options_;
  std::vector<ChangedKey> changes_;
  bool has_cleared_ = false;
  std::vector<std::string_view> misses_;
};

}  // namespace nokv::command
