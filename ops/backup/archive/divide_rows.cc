#include "ops/backup/archive/divide_rows.h"

#include "engine/base/mutex.h"
#include "ops/backup/archive/part_boundaries.h"
#include "ops/backup/rows/background_job.h"

#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace nokv::backup {
namespace {

// Scanners wait if they are this far ahead of the oldest unfinished span. That bounds the memory
// for parts that can't enter their page yet.
constexpr size_t kOpenSpansMax = 256;
constexpr uint64_t kReportBytes = 256 << 10;
constexpr uint64_t kRowOverheadBytesMax = 32;

// A part or a page in memory.
struct Piece {
  PartRef ref = {};
  std::string content = {};

  void Seal(const PartWriter& writer) {
    ref.hash = writer.HashFor(content);
    ref.content_bytes = content.size();
  }
};

// Hands out the spans, and collects their parts into pages in the order of the keys.
class PageBuilder {
 public:
  PageBuilder(size_t spans, PartWriter& writer, BackgroundJob& tasks)
      : spans_(spans), writer_(writer), tasks_(tasks) {}

  // Returns nothing if all spans are taken. Each span needs a call of FinishSpan().
  std::optional<size_t> TakeSpan() {
    MutexLock lock(mutex_);
    while (open_.size() >= kOpenSpansMax) span_finished_.Wait(mutex_);
    if (oldest_ + open_.size() == spans_) return std::nullopt;
    open_.emplace_back();
    return oldest_ + open_.size() - 1;
  }

  void AddPart(size_t span, Piece part) {
    part.Seal(writer_);
    std::vector<Piece> full;
    {
      MutexLock lock(mutex_);
      open_[span - oldest_].parts.push_back(part.ref);
      full = FillPagesLocked();
    }
    Store(std::move(part));
    for (Piece& page : full) Store(std::move(page));
  }

  void FinishSpan(size_t span) {
    std::vector<Piece> full;
    {
      MutexLock lock(mutex_);
      open_[span - oldest_].is_finished = true;
      full = FillPagesLocked();
      if (oldest_ == spans_ && page_parts_ > 0) full.push_back(EndPageLocked());
      span_finished_.SignalAll();
    }
    for (Piece& page : full) Store(std::move(page));
  }

  std::vector<PartRef> TakePages() {
    MutexLock lock(mutex_);
    return std::move(pages_);
  }

 private:
  struct OpenSpan {
    std::vector<PartRef> parts = {};
    bool is_finished = false;
  };

  void Store(Piece piece) {
    const uint64_t size_bytes = piece.content.size();
    tasks_.SubmitOrRun(size_bytes, [&writer = writer_, piece = std::move(piece)] {
      return writer.Store(piece.ref.hash, piece.content);
    });
  }

  // Returns the pages that have become full.
  std::vector<Piece> FillPagesLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::vector<Piece> full;
    while (!open_.empty()) {
      for (const PartRef& part : open_.front().parts) {
        const bool is_full = page_parts_ == kLargestToAverage * kPartsPerPage;
        if (page_parts_ > 0 && (is_full || BeginsPage(part.first_key))) {
          full.push_back(EndPageLocked());
        }
        if (page_parts_++ == 0) page_.ref.first_key = part.first_key;
        page_.ref.rows += part.rows;
        page_.ref.data_bytes += part.data_bytes;
        AppendRef(page_.content, part);
      }
      open_.front().parts.clear();
      if (!open_.front().is_finished) break;
      open_.pop_front();
      ++oldest_;
    }
    return full;
  }

  Piece EndPageLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    page_.Seal(writer_);
    pages_.push_back(page_.ref);
    page_parts_ = 0;
    return std::exchange(page_, {});
  }

  const size_t spans_;
  PartWriter& writer_;
  BackgroundJob& tasks_;

  Mutex mutex_;
  CondVar span_finished_;
  size_t oldest_ ABSL_GUARDED_BY(mutex_) = 0;  // The number of the span `open_.front()`.
  std::deque<OpenSpan> open_ ABSL_GUARDED_BY(mutex_);
  Piece page_ ABSL_GUARDED_BY(mutex_);
  uint64_t page_parts_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<PartRef> pages_ ABSL_GUARDED_BY(mutex_);
};

// Builds the parts from the first boundary in one span to the first boundary after it.
class SpanScanner {
 public:
  SpanScanner(const DivisionPlan& plan, size_t span, PageBuilder& pages, BackgroundJob& tasks,
              Progress& progress)
      : part_bytes_(plan.part_bytes),
        span_(span),
        start_(plan.spans[span].start),
        end_(span + 1 < plan.spans.size() ? &plan.spans[span + 1].start : nullptr),
        pages_(pages),
        tasks_(tasks),
        progress_(progress),
        has_begun_(span == 0) {}

  absl::Status Run(RowSource& source) {
    const auto visit = [this](const Row& row) { return Visit(row); };
    if (end_ == nullptr || start_ < *end_) {
      RETURN_IF_ERROR(source.Scan({.start = start_, .end = end_ != nullptr ? *end_ : ""}, visit));
    }
    // Only an open part is a reason to read on. Otherwise each of many spans with deleted rows
    // would search all later ones for a row.
    if (end_ != nullptr && has_begun_) RETURN_IF_ERROR(source.Scan({.start = *end_}, visit));
    EndPart();
    return Report();
  }

 private:
  absl::StatusOr<bool> Visit(const Row& row) {
    const bool is_boundary = BeginsPart(row, part_bytes_);
    const bool is_beyond = end_ != nullptr && row.key >= *end_;
    if (is_beyond && is_boundary) return false;
    has_begun_ = has_begun_ || is_boundary;

    const uint64_t size_bytes = row.key.size() + row.value.size();
    if (has_begun_) {
      if (is_boundary || part_.content.size() + size_bytes > kLargestToAverage * part_bytes_) {
        EndPart();
      }
      RETURN_IF_ERROR(Add(row, size_bytes));
    }
    seen_bytes_ += size_bytes;
    if (seen_bytes_ >= kReportBytes) RETURN_IF_ERROR(Report());
    return true;
  }

  absl::Status Add(const Row& row, uint64_t size_bytes) {
    // A restore would refuse such a part, so fail now.
    if (last_key_.has_value() && row.key <= *last_key_) {
      return InternalError("the source of the backup has returned keys in the wrong order");
    }
    if (size_bytes + kRowOverheadBytesMax > kContentBytesMax) {
      return FailedPreconditionError("a key and its value have {} bytes, but a backup holds {}",
                                     size_bytes, kContentBytesMax - kRowOverheadBytesMax);
    }
    last_key_ = row.key;
    if (part_.ref.rows++ == 0) part_.ref.first_key = row.key;
    part_.ref.data_bytes += size_bytes;
    added_bytes_ += size_bytes;
    AppendRow(part_.content, row);
    return absl::OkStatus();
  }

  void EndPart() {
    if (part_.ref.rows > 0) pages_.AddPart(span_, std::exchange(part_, {}));
  }

  absl::Status Report() {
    seen_bytes_ = 0;
    RETURN_IF_ERROR(tasks_.status());
    return progress_.Advance(std::exchange(added_bytes_, 0));
  }

  const uint64_t part_bytes_;
  const size_t span_;
  const std::string& start_;
  const std::string* const end_;  // Null for the last span.
  PageBuilder& pages_;
  BackgroundJob& tasks_;
  Progress& progress_;

  bool has_begun_;
  Piece part_;
  std::optional<std::string> last_key_;
  uint64_t seen_bytes_ = 0;   // Since the last report, with skipped rows.
  uint64_t added_bytes_ = 0;  // Since the last report.
};

absl::Status CheckSpansAscend(const std::vector<Span>& spans) {
  bool is_valid = !spans.empty() && spans.front().start.empty();
  for (size_t i = 1; is_valid && i < spans.size(); ++i) {
    is_valid = spans[i - 1].start <= spans[i].start;
  }
  if (is_valid) return absl::OkStatus();
  return InternalError("the source of the backup has returned ranges that don't cover all keys");
}

}  // namespace

absl::StatusOr<std::vector<PartRef>> DivideRows(RowSource& source, const DivisionPlan& plan,
                                                PartWriter& writer, Executor& executor,
                                                Progress& progress) {
  RETURN_IF_ERROR(CheckSpansAscend(plan.spans));
  BackgroundJob tasks(executor);
  PageBuilder pages(plan.spans.size(), writer, tasks);
  for (int i = 0; i < plan.scanners; ++i) {
    tasks.Submit([&] {
      while (const std::optional<size_t> span = pages.TakeSpan()) {
        if (tasks.status().ok()) {
          tasks.Note(SpanScanner(plan, *span, pages, tasks, progress).Run(source));
        }
        pages.FinishSpan(*span);
      }
      return absl::OkStatus();
    });
  }
  RETURN_IF_ERROR(tasks.Wait());
  return pages.TakePages();
}

}  // namespace nokv::backup
