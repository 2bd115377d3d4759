// All data of a backend at one moment, as a keyspace that can only be read.
//
// Each backend implements one function, which reads a page of rows. This class asks for the next
// pages before it needs them, so that a cluster's round trips overlap. It keeps a bounded number of
// pages. It has no caches of collections, and shares nothing with the event loop.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/arena.h"
#include "gateway/backend/keyspace.h"

#include <absl/functional/function_ref.h>

#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

class Snapshot : public Keyspace {
 public:
  // Visits the objects of the clients' databases, one database after the other. The visitor may use
  // the snapshot. The key and the object are valid only during the call.
  using ObjectVisitor =
      absl::FunctionRef<absl::Status(int database, std::string_view key, const Object& object)>;
  absl::Status VisitObjects(ObjectVisitor visit);

  // True if a field of a hash will expire. Calls Forget().
  absl::StatusOr<bool> HasExpiringFields();

  // Frees what Find(), ReadRecords() and Keep() have returned, like the end of a batch.
  void Forget();

  uint64_t now_ms() const final { return now_ms_; }

  absl::StatusOr<const Object*> Find(int database, std::string_view key) final;
  absl::Status ReadRecords(std::span<RecordRead> reads) final;
  absl::Status VisitRecords(std::span<const RecordRange> ranges, RecordVisitor visit) final;

  std::string_view Keep(std::string_view bytes) final { return arena_.Copy(bytes); }

  // These fail with Unimplemented.
  absl::Status Put(int database, std::string_view key, const Object& object) final;
  absl::StatusOr<bool> Remove(int database, std::string_view key) final;
  absl::StatusOr<Collection> NewCollection(int database, std::string_view key) final;
  absl::Status Clear(std::optional<int> database) final;
  absl::StatusOr<KeyCounts> Count(int database) final;
  absl::StatusOr<KeyPage> List(const ListRequest& request) final;
  absl::StatusOr<KeyStamp> Stamp(int database, std::string_view key) final;

  // Changes of records take effect only with Put(), so these do nothing.
  void PutRecord(const Collection&, std::string_view, std::string_view) final {}

  void RemoveRecord(const Collection&, std::string_view) final {}

 protected:
  // The encoded keys in [start, end). A page ends with the row that reaches one of the limits.
  struct Range {
    std::string start;
    std::string end;
    bool is_reverse = false;
    bool skips_records = false;  // A hint: only objects are wanted.
    size_t rows_max = 4096;
    size_t bytes_max = 1 << 20;
  };

  struct Row {
    std::string key;
    std::string value;
    uint64_t expiry_ms = 0;  // If not 0: the object's expiry, which is not in its value.
  };

  struct Page {
    std::vector<Row> rows = {};
    // Set if there may be more rows: the next page's `start`, or its `end` if `is_reverse`.
    std::optional<std::string> resume = {};
  };

  // Waits for a page and returns it. It is called at most once.
  using PendingPage = std::function<absl::StatusOr<Page>()>;

  Snapshot(uint64_t now_ms, const std::atomic<bool>& is_cancelled)
      : now_ms_(now_ms), is_cancelled_(is_cancelled) {}

  // Asks for the first page of a range, which is not empty. Doesn't wait.
  virtual PendingPage Scan(const Range& range) = 0;

 private:
  // A range, and the request for its next page. There is no request after the last page.
  struct Cursor {
    Range range;
    PendingPage next = {};
  };

  Cursor Begin(Range range);
  absl::StatusOr<Page> Await(const PendingPage& page);
  absl::StatusOr<Page> NextPage(Cursor& cursor, size_t rows_wanted);
  absl::StatusOr<Page> ReadOne(Cursor cursor);
  absl::Status Decode(const Row& row, Object* object) const;
  absl::Status VisitPage(const Page& page, ObjectVisitor visit);
  absl::StatusOr<bool> VisitRange(const RecordRange& range, Cursor cursor,
                                  absl::FunctionRef<bool(const Record&)> visit);
  bool IsInHead(const Range& range) const;
  Page CopyFromHead(const Range& range) const;

  bool HasExpired(const Object& object) const {
    return object.expiry_ms != 0 && object.expiry_ms < now_ms_;
  }

  const uint64_t now_ms_;
  const std::atomic<bool>& is_cancelled_;
  Arena arena_;
  std::deque<Object> found_;

  // The first records of the object that is being visited, or all of them: all in `head_range_`.
  std::vector<Row> head_;
  Range head_range_;
};

}  // namespace nokv::backend
