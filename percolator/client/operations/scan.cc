// Scan: reads the regions of a range in their order, and several at once if they have few rows.
//
// The range that is left is a list of pieces. A piece is cut at the boundary of its region when its
// command is sent. Only the first piece adds rows to the page. The pieces after it are read ahead,
// and wait with their rows or their failure until they are the first one.
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/range_call.h"
#include "percolator/client/key_ranges.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

constexpr size_t kRowsPerCommand = 4096;
constexpr size_t kScanBytesPerCommand = 1 << 20;
constexpr char kSystemKeysByte = '\xff';

constexpr size_t kScanWidthMax = 64;     // Pieces that one scan reads at a time.
constexpr size_t kPiecesAheadMax = 512;  // Of all scans of a client.

// A page ends at `page_time` only after so many answers. One slow answer doesn't shorten it.
constexpr size_t kPageAnswersMin = 16;

struct ScanPiece {
  enum class State : uint8_t { kWaiting, kReading, kRead };

  KeyRange range = {};  // Its call cuts a copy, so only the side at which it begins stays exact.
  State state = State::kWaiting;
  bool is_ahead = false;  // It counts in Core::pieces_ahead.
  absl::Status status = absl::OkStatus();
  std::vector<Row> rows = {};
  std::optional<KeyRange> unread = {};  // The store has left these keys for another command.
};

// The scan for one page.
class PageScan final : public std::enable_shared_from_this<PageScan> {
 public:
  PageScan(Core& core, ScanRequest request)
      : core_(core),
        request_(std::move(request)),
        point_{.at = request_.at, .is_of_many_keys = true, .guard = ReadPoint::GuardOf(request_)},
        deadline_nanos_(core.environment.DeadlineAfter(request_.timeout)),
        page_end_nanos_(core.environment.DeadlineAfter(request_.page_time)) {}

  uint64_t deadline_nanos() const { return deadline_nanos_; }

  void Start(Done<ScanPage> done) {
    done_ = std::move(done);
    pieces_.push_back({.range = {.start = request_.start, .end = request_.end}});
    Pump();
  }

 private:
  class PieceCall;

  using Pieces = std::list<ScanPiece>;

  void Pump();
  bool TakeFirst();
  bool StartNext();
  size_t Width() const;
  void FillRequest(Pieces::iterator piece, kv::v1::ScanRequest& request) const;
  void Finish(absl::StatusOr<ScanPage> page);

  bool is_full() const {
    return page_.rows.size() >= request_.rows_max || bytes_ >= request_.bytes_max;
  }

  Core& core_;
  const ScanRequest request_;
  ReadPoint point_;
  const uint64_t deadline_nanos_;
  const uint64_t page_end_nanos_;
  Done<ScanPage> done_;

  Pieces pieces_;  // In the order of the scan.
  ScanPage page_;
  size_t bytes_ = 0;  // Of `page_`.
  size_t calls_ = 0;
  size_t answers_ = 0;  // Whose rows are in `page_`.
  size_t passed_ = 0;   // Pieces that are complete.
  bool is_pumping_ = false;
  bool is_over_ = false;  // Then there are no pieces any more.
};

// The command for one piece.
class PageScan::PieceCall final : public RangeCall {
 public:
  PieceCall(std::shared_ptr<PageScan> scan, Pieces::iterator piece)
      : RangeCall(scan->core_, {.range = piece->range,
                                .is_reverse = scan->request_.is_reverse,
                                .deadline_nanos = scan->deadline_nanos_}),
        scan_(std::move(scan)),
        piece_(piece) {}

 private:
  void BuildForRange(kv::v1::Command* command) override {
    kv::v1::ScanRequest& request = *command->mutable_scan();
    request.set_start_key(range().start);
    request.set_end_key(range().end);
    scan_->FillRequest(piece_, request);
  }

  void TakeRest(KeyRange rest) override {
    scan_->pieces_.insert(std::next(piece_), ScanPiece{.range = std::move(rest)});
    scan_->Pump();
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    if (scan_->is_over_) return std::nullopt;
    kv::v1::ScanResponse& response = *answer.result.mutable_scan();
    if (response.has_key_error() && response.key_error().has_locked()) {
      core_.locks.Pass(response.key_error(), scan_->point_, goal().deadline_nanos,
                       [this, self = shared_from_this()](const absl::StatusOr<Wait>& wait) {
                         wait.ok() ? TryAgain(*wait) : Fail(wait.status());
                       });
    } else if (response.has_key_error()) {
      Fail(StatusOf(response.key_error()));
    } else {
      TakePage(*response.mutable_page());
    }
    return std::nullopt;
  }

  void TakePage(kv::v1::ScanPage& page) {
    ShortenBound(*page.mutable_next_key());  // A reverse scan resumes just after a key.
    absl::StatusOr<std::optional<KeyRange>> unread = LeftAfter(page.next_key());
    if (!unread.ok()) return Fail(unread.status());
    piece_->unread = *std::move(unread);
    piece_->rows.reserve(static_cast<size_t>(page.pairs_size()));
    for (kv::v1::KeyValue& pair : *page.mutable_pairs()) {
      piece_->rows.push_back({.key = std::move(*pair.mutable_key()),
                              .value = {.bytes = std::move(*pair.mutable_value()),
                                        .commit = mvcc::Timestamp(pair.commit_ts()),
                                        .expiry_ms = pair.expiry_ms()}});
    }
    piece_->state = ScanPiece::State::kRead;
    scan_->Pump();
  }

  void Fail(const absl::Status& status) override {
    if (scan_->is_over_) return;
    piece_->status = status;
    piece_->state = ScanPiece::State::kRead;
    scan_->Pump();
  }

  bool is_wanted() const override { return !scan_->is_over_; }

  std::string Describe() const override {
    return fmt::format("scan of keys from {} to {}", mvcc::ShowKey(range().start),
                       mvcc::ShowKey(range().end));
  }

  const std::shared_ptr<PageScan> scan_;
  const Pieces::iterator piece_;  // Valid until the scan is over.
};

// A call that starts can call Pump() again. The inner call returns at once, and this loop goes on.
void PageScan::Pump() {
  if (std::exchange(is_pumping_, true)) return;
  for (bool goes_on = true; goes_on && !is_over_;) goes_on = TakeFirst() || StartNext();
  is_pumping_ = false;
}

// Adds the rows of the first piece to the page. Returns false if they have not arrived yet.
bool PageScan::TakeFirst() {
  if (pieces_.front().state != ScanPiece::State::kRead) return false;
  ScanPiece piece = std::move(pieces_.front());
  pieces_.pop_front();
  if (piece.is_ahead) --core_.pieces_ahead;
  if (!piece.status.ok()) {
    Finish(piece.status);
    return true;
  }
  for (Row& row : piece.rows) {
    if (is_full()) {
      // The start of a request is inclusive, its end is exclusive.
      page_.resume = request_.is_reverse ? page_.rows.back().key : row.key;
      Finish(std::move(page_));
      return true;
    }
    bytes_ += row.key.size() + row.value.bytes.size();
    page_.rows.push_back(std::move(row));
  }
  ++answers_;
  if (piece.unread) {
    pieces_.push_front({.range = *std::move(piece.unread)});
  } else {
    ++passed_;
  }
  const bool is_late =
      answers_ >= kPageAnswersMin && core_.environment.now_nanos() >= page_end_nanos_;
  if (!pieces_.empty() && !is_full() && !is_late) return true;
  if (!pieces_.empty()) {
    const KeyRange& next = pieces_.front().range;
    page_.resume = request_.is_reverse ? next.end : next.start;
  }
  Finish(std::move(page_));
  return true;
}

// Starts the first piece that waits. Returns false if it is too far ahead.
bool PageScan::StartNext() {
  const size_t width = core_.pieces_ahead < kPiecesAheadMax ? Width() : 1;
  auto piece = pieces_.begin();
  for (size_t place = 0; place < width && piece != pieces_.end(); ++place, ++piece) {
    if (piece->state != ScanPiece::State::kWaiting) continue;
    piece->state = ScanPiece::State::kReading;
    piece->is_ahead = place > 0;
    if (piece->is_ahead) ++core_.pieces_ahead;
    std::make_shared<PieceCall>(shared_from_this(), piece)->Start(calls_++);
    return true;
  }
  return false;
}

// Returns how many pieces may be read at a time: as many as the page will probably need, but no
// more than it has passed. So a scan that ends in its first two regions reads nothing in vain.
size_t PageScan::Width() const {
  const double filled =
      std::max(static_cast<double>(page_.rows.size()) / static_cast<double>(request_.rows_max),
               static_cast<double>(bytes_) / static_cast<double>(request_.bytes_max));
  const double factor = filled > 0.5 ? (1 - filled) / filled : 1;
  const auto needed = static_cast<size_t>(std::ceil(static_cast<double>(passed_) * factor));
  return std::clamp<size_t>(needed, 1, kScanWidthMax);
}

// The pieces that are read ahead share twice the limits of one command.
void PageScan::FillRequest(Pieces::iterator piece, kv::v1::ScanRequest& request) const {
  const size_t sharers = piece == pieces_.begin() ? 1 : (Width() + 1) / 2;
  const size_t rows = std::min(kRowsPerCommand, request_.rows_max - page_.rows.size());
  const size_t bytes = std::min(kScanBytesPerCommand, request_.bytes_max - bytes_);
  request.set_limit(static_cast<uint32_t>((rows + sharers - 1) / sharers));
  request.set_bytes_max(static_cast<uint32_t>((bytes + sharers - 1) / sharers));
  request.set_needs_whole_range(true);
  point_.Fill(request);
  request.set_reverse(request_.is_reverse);
  request.set_key_only(request_.is_keys_only);
  request.set_skip_offset(request_.skipped.offset);
  request.set_skip_byte_min(request_.skipped.byte_min);
}

void PageScan::Finish(absl::StatusOr<ScanPage> page) {
  is_over_ = true;
  for (const ScanPiece& piece : pieces_) core_.pieces_ahead -= piece.is_ahead ? 1 : 0;
  pieces_.clear();
  End<ScanPage>(core_, std::move(done_), std::move(page));
}

absl::Status CheckScan(const ScanRequest& request) {
  if (!request.at.is_issued() && !request.is_unconfirmed) {
    return InvalidArgumentError(
        "{} is not a timestamp to read at; use the start timestamp of a transaction",
        request.at.bits());
  }
  if (request.rows_max == 0 || request.bytes_max == 0) {
    return InvalidArgumentError(
        "the limits of a page are {} rows and {} bytes, but both must be above 0", request.rows_max,
        request.bytes_max);
  }
  const size_t bound_bytes = std::max(request.start.size(), request.end.size());
  if (bound_bytes > mvcc::kUserKeyBytesMax) {
    return InvalidArgumentError("the bound of a scan has {} bytes; keys have at most {}",
                                bound_bytes, mvcc::kUserKeyBytesMax);
  }
  return absl::OkStatus();
}

}  // namespace

void StartScan(Core& core, ScanRequest request, Done<ScanPage> done) {
  ShortenBound(request.start);
  ShortenBound(request.end);
  if (!Begin(core, CheckScan(request), done)) return;
  if (core.environment.options.key_owner == mvcc::KeyOwner::kClient) {
    const std::string system_start(1, kSystemKeysByte);
    if (request.end.empty() || request.end > system_start) request.end = system_start;
  }
  if (!request.end.empty() && request.start >= request.end) {
    return End<ScanPage>(core, std::move(done), ScanPage());
  }
  const mvcc::Timestamp at = request.is_unconfirmed ? mvcc::Timestamp() : request.at;
  const auto scan = std::make_shared<PageScan>(core, std::move(request));
  StartAt(core, at, scan->deadline_nanos(), std::move(done),
          [scan](Done<ScanPage> then) { scan->Start(std::move(then)); });
}

}  // namespace nokv::client
