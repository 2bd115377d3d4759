// The snapshots of an embedded database.
#include "gateway/backend/embedded.h"
#include "gateway/backend/snapshot.h"

namespace nokv::backend {
namespace {

class EmbeddedSnapshot final : public Snapshot {
 public:
  EmbeddedSnapshot(DB& db, uint64_t now_ms, const std::atomic<bool>& is_cancelled)
      : Snapshot(now_ms, is_cancelled), db_(db), state_(db.NewSnapshot()) {}

 private:
  PendingPage Scan(const Range& range) override {
    return [this, range] { return Read(range); };
  }

  // Each page has a new iterator, because an iterator keeps old memtables and files in use.
  absl::StatusOr<Page> Read(const Range& range) {
    const std::unique_ptr<Iterator> rows = db_.NewIterator(
        {.snapshot = state_.get(), .lower_bound = range.start, .upper_bound = range.end});
    Page page;
    size_t bytes = 0;
    range.is_reverse ? rows->SeekToLast() : rows->SeekToFirst();
    while (range.skips_records ? SkipRecords(*rows) : rows->Valid()) {
      if (page.rows.size() >= range.rows_max || bytes >= range.bytes_max) {
        page.resume = range.is_reverse ? page.rows.back().key : std::string(rows->key());
        break;
      }
      page.rows.push_back({.key = std::string(rows->key()), .value = std::string(rows->value())});
      bytes += page.rows.back().key.size() + page.rows.back().value.size();
      if (!rows->Valid()) break;  // The value could not be read.
      range.is_reverse ? rows->Prev() : rows->Next();
    }
    RETURN_IF_ERROR(rows->status());
    return page;
  }

  DB& db_;
  const std::unique_ptr<nokv::Snapshot> state_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<Snapshot>> EmbeddedBackend::OpenSnapshot(
    const std::atomic<bool>& is_cancelled) {
  return std::make_shared<EmbeddedSnapshot>(db_, clock_.WallMillis(), is_cancelled);
}

}  // namespace nokv::backend
