// Fetches and keeps the data that the commands of one transaction read. Commands first note what
// they want, and then all of it is requested together.
//
// Invariant: everything is from one snapshot, or belongs to one version of a single key.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/known_records.h"
#include "gateway/cluster/time_log.h"
#include "percolator/client/client.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/node_hash_map.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace nokv::cluster {

class SnapshotData {
 public:
  struct Row {
    bool has_arrived = false;
    absl::Status status = absl::OkStatus();
    std::optional<client::Value> value = {};  // Empty if the key is absent.
  };

  // A page of records that is wanted. When it has arrived, RecordsFor() has its records.
  struct Page {
    client::ScanRequest request = {};
    bool has_arrived = false;
    absl::Status status = absl::OkStatus();
  };

  // The data may exceed `bytes` only with a turn. Requests for more fail: with Cancelled if the
  // command must wait for its turn, and otherwise with ResourceExhausted.
  struct Share {
    size_t bytes = SIZE_MAX;
    Admission::Turn* turn = nullptr;  // Null if several commands share the data.
  };

  // The arguments must outlive this object, which must live until the task ends. Requests end at
  // `deadline`.
  SnapshotData(Context& context, Task& task, const Deadline& deadline, const Share& share)
      : context_(context), task_(task), deadline_(deadline), share_(share) {}

  ~SnapshotData();

  SnapshotData(const SnapshotData&) = delete;
  SnapshotData& operator=(const SnapshotData&) = delete;

  // Keys that were read without a snapshot must be fetched again. No request may be under way.
  void SetSnapshot(mvcc::Timestamp snapshot);

  const std::optional<mvcc::Timestamp>& snapshot() const { return snapshot_; }

  // Instead of a snapshot: later reads are unconfirmed, and fail unless `guard` holds.
  void Pin(std::string key, client::VersionCheck guard) {
    pinned_key_ = std::move(key);
    guard_ = std::move(guard);
  }

  bool is_pinned() const { return !pinned_key_.empty(); }

  const std::string& pinned_key() const { return pinned_key_; }

  // Uses this value instead of reading the key.
  void Assume(const std::string& key, client::Value value) {
    rows_[key] = {.has_arrived = true, .value = std::move(value)};
  }

  // The results keep their addresses.
  const Row& Want(std::string_view key);
  const Page& Want(client::ScanRequest request);

  // Returns null if the key was never wanted.
  const Row* Find(std::string_view key) const;

  // The records among which a visit of `bounds` should begin.
  const KnownRecords& RecordsFor(const backend::EncodedRange& bounds,
                                 const backend::RecordRange& range) const {
    const bool has_values = range.wants_values || records_[1].FirstPart(bounds, range.is_reverse);
    return records_[has_values ? 1 : 0];
  }

  // Call this before each wait for records. A command that waits again and again gets more and more
  // of the collection, but that costs at most about as much as the waits.
  void ReadAhead(const backend::Collection& collection);

  // False if the pages that are kept need so much memory that no more should be wanted.
  bool keeps_pages() const { return page_bytes_ < kPageBytesMax; }

  // Reads a page that is not kept. It may end below its limits, even without rows.
  Future<client::ScanPage> Scan(client::ScanRequest request);

  // The number of keys and pages that are wanted, but not requested yet.
  size_t wanted() const { return wanted_rows_.size() + wanted_pages_.size(); }

  // Requests what is wanted.
  void Request();

  // True if everything of the last Request() has arrived.
  bool has_arrived() const { return latest_requests_ == 0 && queued_pages_.empty(); }

  TimeLog& times() { return times_; }

  // The number of keys that were wanted.
  size_t keys() const { return rows_.size(); }

  // True if so much has been read that the commands are large by nature.
  bool is_much() const;
  bool has_many_bytes() const;

  // Grows with each answer, except those of scans that are repeated again and again.
  uint64_t progress() const { return progress_; }

  // True while other large commands use up the memory.
  bool must_wait() const {
    return context_.large_reads.MustWait(this, context_.options.read_bytes_max / 2);
  }

 private:
  static constexpr size_t kPageBytesMax = 32 << 20;

  using Rows = absl::node_hash_map<std::string, Row>;
  // Where it begins, whether it is reverse, and whether it has only keys.
  using PageKey = std::tuple<std::string, bool, bool>;

  void Read(std::vector<Rows::value_type*> rows);
  void RequestQueuedPages();
  void NoteAnswer(uint64_t round);
  size_t allowed_bytes() const;
  absl::Status AllowMoreThan(size_t bytes);
  absl::Status Hold(size_t rows, size_t bytes);
  void SetBytes(size_t bytes);

  Context& context_;
  Task& task_;
  const Deadline& deadline_;
  const Share share_;
  std::optional<mvcc::Timestamp> snapshot_;
  std::string pinned_key_;
  client::VersionCheck guard_;
  TimeLog times_;
  Rows rows_;
  std::string_view first_key_;  // In `rows_`.
  std::map<PageKey, Page> pages_;
  std::array<KnownRecords, 2> records_;  // Without and with values.
  absl::flat_hash_map<backend::Collection, size_t> waits_;
  std::vector<Rows::value_type*> wanted_rows_;
  std::vector<Page*> wanted_pages_;
  std::deque<Page*> queued_pages_;
  size_t pages_under_way_ = 0;
  uint64_t rounds_ = 0;         // Calls of Request().
  size_t latest_requests_ = 0;  // Of the last round, without an answer.
  size_t rows_read_ = 0;
  size_t bytes_ = 0;
  size_t page_bytes_ = 0;       // Of these.
  size_t unkept_bytes_ = 0;     // Of the pages of Scan(). The command may keep them itself.
  bool has_long_scan_ = false;  // A page of Scan() has ended because of its time.
  uint64_t progress_ = 0;
  absl::flat_hash_map<size_t, int> scans_;  // How often Scan() has read a range, by its hash.
};

}  // namespace nokv::cluster
