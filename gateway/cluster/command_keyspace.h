// Implements the keyspace for one command on a cluster. Holds the data that was read, the pending
// requests, and the changes.
//
// A command is a plain function that runs from beginning to end. If it needs data that has not been
// fetched, the keyspace records a request and returns Suspended(). The backend fetches the data and
// runs the command again. When the command has finished, the backend sends its changes: a write of
// one key, or a transaction that also locks the keys that were only read.
//
// The stores use PD's time to decide what has expired. A command uses the same time to turn a time
// to live into an expiry. If that time is unknown, the command is suspended until it has a
// snapshot, whose timestamp contains the time.
//
// Records of large collections are read without locks: whoever changes them also changes the object
// that owns them.
//
// Invariant: everything that was read is from one snapshot, or is the newest version of a single
// key that is only read.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/arena.h"
#include "gateway/backend/collection_caches.h"
#include "gateway/backend/key_page.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/record_changes.h"
#include "gateway/cluster/range_scan.h"
#include "percolator/client/client.h"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::cluster {

// A requested addition to the integer at a key. The region's leader does it (Keyspace::Add()).
struct WantedAdd {
  std::string key;  // The encoded key.
  int64_t delta = 0;
};

class CommandKeyspace final : public backend::Keyspace {
 public:
  // Bounds the memory for the records that one command visits.
  static constexpr size_t kVisitedBytesMax = 64 << 20;

  // `arena` must keep its bytes until the batch ends, and must outlive the keyspace. `now_ms` is
  // PD's time, if it is known.
  CommandKeyspace(backend::Arena& arena, std::optional<uint64_t> now_ms)
      : arena_(arena), now_ms_(now_ms) {}

  // Returned to a command that has to wait for a request.
  static absl::Status Suspended() { return absl::CancelledError("the command waits"); }

  // If true, the command also stores a due record for each new expiry (expired_keys.h).
  void set_notes_expiries(bool notes_expiries) { notes_expiries_ = notes_expiries; }

  // Call before each run. Drops the changes of the previous run. In a shared run, several commands
  // run one after the other in one transaction. They can belong to different clients.
  void Begin(bool is_shared = false);

  // True if commands of a shared run have added to counters. Alone, each would let the store add,
  // which never conflicts.
  bool has_additions() const { return has_additions_; }

  // Prepares the change; call this after a successful run. Returns Suspended() if the change needs
  // a snapshot or more data. Then the command must run again.
  absl::Status End();

  // Requests a key that the command will probably need.
  void Want(int database, std::string_view key);

  // Requests a new snapshot, for example after a write conflict.
  void WantSnapshot() { wants_snapshot_ = true; }

  bool has_requests() const {
    return wants_snapshot_ || wants_reads() || wants_scans() || wanted_add_.has_value();
  }

  // Pending requests. Reads without a snapshot return the newest versions. Scans need a snapshot.
  bool wants_snapshot() const { return wants_snapshot_; }

  bool wants_reads() const { return !wanted_.empty(); }

  bool wants_scans() const { return !wanted_scans_.empty(); }

  const std::optional<WantedAdd>& wanted_add() const { return wanted_add_; }

  // Number of keys that the command has asked for so far.
  size_t keys() const { return entries_.size(); }

  // Sets the snapshot. All keys must then be read again.
  void SetSnapshot(mvcc::Timestamp snapshot);

  const std::optional<mvcc::Timestamp>& snapshot() const { return snapshot_; }

  // Returns the requested keys. TakeReads() expects their values in the same order.
  std::vector<std::string> KeysToRead() const;
  void TakeReads(std::vector<std::optional<client::Value>> values);

  // Returns the scans that don't have enough rows yet.
  const std::vector<RangeScan*>& wanted_scans() const { return wanted_scans_; }

  void TakePage(RangeScan& scan, client::ScanPage page);

  void TakeSum(const backend::AddOutcome& outcome);

  // The command's change: a write of one key, or a transaction. At most one of them is set. A write
  // includes the snapshot if the command has read the key.
  const std::optional<client::WriteRequest>& write() const { return write_; }

  const std::optional<client::CommitRequest>& commit() const { return commit_; }

  // Returns 0 if the time is unknown. Then the command is suspended before it has any effect.
  uint64_t now_ms() const override {
    has_asked_time_ = true;
    return now_ms_.value_or(0);
  }

  absl::StatusOr<const backend::Object*> Find(int database, std::string_view key) override;
  absl::Status Put(int database, std::string_view key, const backend::Object& object) override;
  bool HasChanged(int database, std::string_view key) override;
  absl::StatusOr<bool> Remove(int database, std::string_view key) override;
  absl::StatusOr<std::optional<backend::AddOutcome>> Add(int database, std::string_view key,
                                                         int64_t delta) override;
  absl::Status Clear(std::optional<int> database) override;
  absl::StatusOr<std::string> ClearPart(std::optional<int> database,
                                        std::string_view from) override;
  absl::StatusOr<backend::KeyCounts> Count(int database) override;
  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest& request) override;
  absl::StatusOr<backend::KeyStamp> Stamp(int database, std::string_view key) override;

  // command_records.cc
  absl::StatusOr<backend::Collection> NewCollection(int database, std::string_view key) override;
  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override;
  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override;

  void PutRecord(const backend::Collection& collection, std::string_view key,
                 std::string_view value) override {
    record_changes_.Set(arena_, collection, key, {.value = value});
  }

  void RemoveRecord(const backend::Collection& collection, std::string_view key) override {
    record_changes_.Set(arena_, collection, key, {.value = {}, .is_present = false});
  }

  // A cache lasts only for one run of the command, because other gateways change the records too.
  std::unique_ptr<backend::CollectionCache>* CacheOf(
      const backend::Collection& collection) override {
    return caches_.Of(collection);
  }

  absl::Status Finish(const backend::Collection& collection) override {
    return caches_.Finish(*this, collection);
  }

  std::string_view Keep(std::string_view bytes) override { return arena_.Copy(bytes); }

  std::shared_ptr<const std::string> Adopt(std::string value) override {
    return arena_.Adopt(std::move(value));
  }

  // The stored object is a few bytes larger than its payload. If only these bytes are too many, the
  // client library refuses the write.
  size_t payload_bytes_max() const override { return client::kValueBytesMax; }

  size_t changes_max() const override { return client::kTransactionKeysMax; }

  size_t kept_bytes() const override { return arena_.size_bytes() + arena_.owned_bytes(); }

  size_t computed_bytes() const override { return arena_.size_bytes() + arena_.adopted_bytes(); }

 private:
  struct Entry {
    bool is_wanted = false;  // The value is needed: it is read, or requested.
    bool is_read = false;
    std::optional<client::Value> value = {};  // Empty if the key is absent.

    // These members belong to the current run of the command.
    bool is_used = false;     // The command has seen the value.
    bool is_changed = false;  // `object` is new.
    std::optional<backend::Object> object = {};
  };

  // By encoded key. Addresses are stable.
  using Entries = std::unordered_map<std::string, Entry>;

  Entries::value_type& Enter(int database, std::string_view key);
  void WantValue(Entries::value_type& item);
  absl::Status Read(Entries::value_type& item);
  absl::StatusOr<const KeyScan*> Scan(KeyScan::Request request);
  // The scan of all keys of the database, or of all databases.
  static KeyScan::Request ScanOfAll(std::optional<int> database);
  void RemoveAll(std::optional<int> database, const KeyScan& scan);
  // Returns null if the scan is not done.
  const RecordScan* FindRecords(const backend::RecordRange& range,
                                const backend::EncodedRange& bounds);

  // Returns true if the command has created the collection, so that nothing is stored in it yet.
  bool IsNew(const backend::Collection& collection) const {
    return snapshot_ && collection.id == snapshot_->bits();
  }

  std::vector<backend::KeyChange> ChangesFrom(const backend::ListRequest& request) const;
  client::CommitRequest MakeCommit(std::vector<client::Mutation> records) const;
  std::vector<client::Mutation> RecordMutations() const;
  void AddDueRecords(std::vector<client::Mutation>* records) const;

  absl::Status AwaitTime();

  backend::Arena& arena_;
  bool notes_expiries_ = false;
  bool is_shared_ = false;
  bool has_additions_ = false;  // Reset by Begin().
  std::optional<uint64_t> now_ms_;
  mutable bool has_asked_time_ = false;  // Reset by Begin().
  Entries entries_;
  std::vector<Entries::value_type*> wanted_;  // Requested keys that are not read yet.
  std::vector<std::unique_ptr<KeyScan>> key_scans_;
  std::vector<std::unique_ptr<RecordScan>> record_scans_;
  std::vector<RangeScan*> wanted_scans_;  // Requested scans that are not done.
  bool wants_snapshot_ = false;
  std::optional<mvcc::Timestamp> snapshot_;
  std::optional<WantedAdd> wanted_add_;
  std::optional<backend::AddOutcome> sum_;
  std::array<bool, backend::kAllDatabases> is_cleared_{};  // Reset by Begin().
  backend::CollectionCaches caches_;
  backend::RecordChanges record_changes_;  // Reset by Begin().
  uint32_t new_collections_ = 0;           // Reset by Begin().
  bool has_too_many_records_ = false;
  std::optional<client::WriteRequest> write_;
  std::optional<client::CommitRequest> commit_;
};

}  // namespace nokv::cluster
