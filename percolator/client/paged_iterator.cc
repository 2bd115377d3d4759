#include "percolator/client/paged_iterator.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

// Pages grow, so that a short scan reads few rows in vain.
constexpr uint32_t kFirstPageRows = 16;
constexpr uint32_t kIteratorPageRowsMax = 4096;

KeyRange OverlapOf(const KeyRange& a, const KeyRange& b) {
  const bool is_open = a.end.empty() || b.end.empty();
  return {.start = std::max(a.start, b.start),
          .end = is_open ? std::max(a.end, b.end) : std::min(a.end, b.end)};
}

// The first possible key after `key`. It is empty if there is none.
std::string BoundAfter(std::string_view key) {
  return key.size() < mvcc::kUserKeyBytesMax ? mvcc::NextUserKey(key) : PrefixRange(key).end;
}

class PagedIterator final : public Iterator {
 public:
  PagedIterator(const ScanOptions& options, PageReader read, PassedRange note)
      : bounds_(OverlapOf(PrefixRange(options.prefix),
                          {.start = options.lower_bound, .end = options.upper_bound})),
        read_(std::move(read)),
        note_(std::move(note)),
        request_{.is_keys_only = options.keys_only} {}

  bool Valid() const override { return row_ < page_.rows.size(); }

  void SeekToFirst() override { Begin({}); }

  void SeekToLast() override { Begin({.is_reverse = true}); }

  void Seek(std::string_view target) override { Begin({.start = std::string(target)}); }

  void SeekForPrev(std::string_view target) override {
    Begin({.end = BoundAfter(target), .is_reverse = true});
  }

  void Next() override { request_.is_reverse ? Begin({.start = BoundAfter(key())}) : Advance(); }

  void Prev() override {
    request_.is_reverse ? Advance() : Begin({.end = std::string(key()), .is_reverse = true});
  }

  std::string_view key() const override { return page_.rows[row_].key; }

  std::string_view value() override { return page_.rows[row_].value.bytes; }

  std::string_view value_head() override { return value(); }

  uint64_t expiry_ms() const override { return page_.rows[row_].value.expiry_ms; }

  absl::Status status() const override { return status_; }

 private:
  void Begin(const RangeRequest& wanted) {
    sought_ = OverlapOf(bounds_, {.start = wanted.start, .end = wanted.end});
    request_ = {.start = sought_.start,
                .end = sought_.end,
                .is_reverse = wanted.is_reverse,
                .is_keys_only = request_.is_keys_only,
                .rows_max = kFirstPageRows};
    Load();
    NotePassed();
  }

  void Advance() {
    ++row_;
    if (!Valid() && page_.resume) Load();
    NotePassed();
  }

  // Rows that were only read ahead don't count. Otherwise the head of a queue would conflict with
  // its tail.
  void NotePassed() const {
    if (note_ == nullptr || !status_.ok()) return;
    KeyRange passed = sought_;
    if (Valid() && request_.is_reverse) passed.start = key();
    if (Valid() && !request_.is_reverse) passed.end = BoundAfter(key());
    note_(std::move(passed));
  }

  void Load() {
    row_ = 0;
    do {
      absl::StatusOr<ScanPage> page = read_(request_);
      status_ = page.status();
      page_ = std::move(page).value_or(ScanPage());
      if (page_.resume) (request_.is_reverse ? request_.end : request_.start) = *page_.resume;
      request_.rows_max = std::min(4 * request_.rows_max, kIteratorPageRowsMax);
    } while (!Valid() && page_.resume);
  }

  const KeyRange bounds_;
  const PageReader read_;
  const PassedRange note_;
  KeyRange sought_;       // From the last seek to the bound.
  RangeRequest request_;  // For the next page.
  ScanPage page_;
  size_t row_ = 0;
  absl::Status status_;
};

}  // namespace

std::unique_ptr<Iterator> NewPagedIterator(const ScanOptions& options, PageReader read,
                                           PassedRange note) {
  return std::make_unique<PagedIterator>(options, std::move(read), std::move(note));
}

KeyRange RangeOf(const RangeRequest& request, const ScanPage& page) {
  KeyRange range{.start = request.start, .end = request.end};
  if (page.resume) (request.is_reverse ? range.start : range.end) = *page.resume;
  return range;
}

ScanRequest ScanOf(const RangeRequest& request, mvcc::Timestamp at, absl::Duration timeout) {
  return {.start = request.start,
          .end = request.end,
          .is_reverse = request.is_reverse,
          .is_keys_only = request.is_keys_only,
          .at = at,
          .rows_max = request.rows_max,
          .timeout = timeout};
}

}  // namespace nokv::client
