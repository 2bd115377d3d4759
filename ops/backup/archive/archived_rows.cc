#include "ops/backup/archive/archived_rows.h"

#include "ops/backup/rows/background_job.h"

#include <algorithm>
#include <span>

namespace nokv::backup {
namespace {

constexpr uint64_t kArchiveSpansMax = 32 << 10;
constexpr uint64_t kAheadBytes = 16 << 20;
constexpr uint64_t kAheadBytesBeyondRange = 1 << 20;  // The next scan probably begins there.
constexpr ptrdiff_t kAheadPages = 8;

// Returns the entries that may have keys of the range.
std::span<const PartRef> RefsIn(const std::vector<PartRef>& refs, const KeyRange& range) {
  auto first = std::partition_point(
      refs.begin(), refs.end(), [&](const PartRef& ref) { return ref.first_key <= range.start; });
  if (first != refs.begin()) --first;
  const auto last = std::partition_point(first, refs.end(), [&](const PartRef& ref) {
    return range.end.empty() || ref.first_key < range.end;
  });
  return {refs.data() + (first - refs.begin()), static_cast<size_t>(last - first)};
}

// Returns the keys of `ref`, which is one of `refs`. These end at `end`.
KeyRange RangeOfRef(const PartRef& ref, const std::vector<PartRef>& refs, const std::string& end) {
  return {ref.first_key, &ref == &refs.back() ? end : (&ref + 1)->first_key};
}

bool OverlapsAny(const KeyRange& keys, const std::vector<KeyRange>& ranges) {
  return std::any_of(ranges.begin(), ranges.end(), [&](const KeyRange& range) {
    return (range.end.empty() || keys.start < range.end) &&
           (keys.end.empty() || range.start < keys.end);
  });
}

}  // namespace

absl::StatusOr<std::string> ArchivedRows::Read(const PartRef& ref) const {
  return ahead_ != nullptr ? ahead_->Read(ref) : parts_.ReadContent(ref);
}

absl::StatusOr<std::vector<PartRef>> ArchivedRows::ReadPage(const PartRef& page) const {
  if (ahead_ != nullptr) {
    const ptrdiff_t count = std::min(kAheadPages, &list_.pages.back() - &page + 1);
    for (const PartRef* next = &page; next < &page + count; ++next) ahead_->Start(*next);
  }
  ASSIGN_OR_RETURN(const std::string content, Read(page));
  return parts_.DecodePage(page, content);
}

// `parts` are the rest of `page`.
void ArchivedRows::StartReading(std::span<const PartRef> parts, const PartRef& page,
                                const KeyRange& range) const {
  int count = 0;
  uint64_t bytes = 0;
  uint64_t beyond_bytes = 0;
  const auto start = [&](const PartRef& part) {
    bytes += part.content_bytes;
    if (++count > kParallelRequests || bytes > kAheadBytes) return false;
    ahead_->Start(part);
    if (!range.end.empty() && part.first_key >= range.end) beyond_bytes += part.data_bytes;
    return beyond_bytes < kAheadBytesBeyondRange;
  };
  if (!std::all_of(parts.begin(), parts.end(), start) || &page == &list_.pages.back()) return;
  // The scan that needs the next page reports its error.
  for (const PartRef& part : ReadPage(*(&page + 1)).value_or(std::vector<PartRef>())) {
    if (!start(part)) return;
  }
}

std::string ArchivedRows::Fingerprint() const {
  std::string hashes;
  for (const PartRef& page : list_.pages) hashes.append(page.hash.data(), page.hash.size());
  return HashText(HashOfContent(hashes));
}

absl::Status ArchivedRows::Verify(HashSet& checked, Executor& executor, Progress& progress) const {
  BackgroundJob tasks(executor);
  const auto check_page = [&](const PartRef& page) -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, ReadPage(page));
    for (const PartRef& part : parts) {
      if (!checked.Insert(part.hash)) continue;
      RETURN_IF_ERROR(progress.Advance(part.data_bytes));
      tasks.SubmitOrRun(part.content_bytes, [this, part] { return parts_.VerifyPart(part); });
    }
    return absl::OkStatus();
  };
  for (const PartRef& page : list_.pages) {
    if (!tasks.status().ok()) break;
    if (checked.Insert(page.hash)) tasks.Note(check_page(page));
  }
  return tasks.Wait();
}

absl::StatusOr<std::vector<DamagedRange>> ArchivedRows::FindDamage(
    const std::vector<KeyRange>& ranges, Executor& executor, Progress& progress) {
  Mutex mutex;
  std::vector<DamagedRange> found;
  const auto note = [&](const PartRef& ref, const KeyRange& keys, const absl::Status& status) {
    if (!absl::IsDataLoss(status)) return status;
    MutexLock lock(mutex);
    damaged_.Insert(ref.hash);
    found.push_back({keys, status});
    return absl::OkStatus();
  };
  BackgroundJob tasks(executor);
  for (const PartRef& page : list_.pages) {
    const KeyRange page_keys = RangeOfRef(page, list_.pages, "");
    if (!OverlapsAny(page_keys, ranges)) {
      pages_without_spans_.Insert(page.hash);
      continue;
    }
    const absl::StatusOr<std::vector<PartRef>> parts = ReadPage(page);
    tasks.Note(note(page, page_keys, parts.status()));
    RETURN_IF_ERROR(tasks.status());
    if (!parts.ok()) continue;
    for (const PartRef& part : *parts) {
      const KeyRange keys = RangeOfRef(part, *parts, page_keys.end);
      if (!OverlapsAny(keys, ranges)) continue;
      RETURN_IF_ERROR(progress.Advance(part.data_bytes));
      tasks.SubmitOrRun(part.content_bytes, [this, &note, part, keys] {
        return note(part, keys, parts_.VerifyPart(part));
      });
    }
  }
  RETURN_IF_ERROR(tasks.Wait());
  std::sort(found.begin(), found.end(),
            [](const auto& a, const auto& b) { return a.range.start < b.range.start; });
  return found;
}

absl::StatusOr<std::vector<Span>> ArchivedRows::Spans() {
  uint64_t total_bytes = 0;
  for (const PartRef& page : list_.pages) total_bytes += page.data_bytes;
  std::vector<Span> spans(1);
  for (const PartRef& page : list_.pages) {
    if (damaged_.Contains(page.hash) || pages_without_spans_.Contains(page.hash)) continue;
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, ReadPage(page));
    for (const PartRef& part : parts) {
      if (spans.back().size_bytes > total_bytes / kArchiveSpansMax) {
        if (part.first_key <= spans.back().start) {
          return DataLossError("{}: overlaps the page before it", parts_.PathOf(page.hash));
        }
        spans.push_back({.start = part.first_key});
      }
      spans.back().size_bytes += part.data_bytes;
    }
  }
  return spans;
}

absl::Status ArchivedRows::Scan(const KeyRange& range, RowVisitor visit) {
  std::string above;  // The smallest key above those of the parts that were read.
  for (const PartRef& page : RefsIn(list_.pages, range)) {
    if (damaged_.Contains(page.hash)) continue;
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, ReadPage(page));
    for (const PartRef& part : RefsIn(parts, range)) {
      if (damaged_.Contains(part.hash)) continue;
      if (part.first_key < above) {
        return DataLossError("{}: overlaps the part before it", parts_.PathOf(part.hash));
      }
      if (ahead_ != nullptr) StartReading({&part, &parts.back() + 1}, page, range);
      ASSIGN_OR_RETURN(const std::string content, Read(part));
      RETURN_IF_ERROR(parts_.CheckRows(part, content));
      std::string_view last_key;
      const auto visit_in_range = [&](const Row& row) -> absl::StatusOr<bool> {
        last_key = row.key;
        if (row.key < range.start) return true;
        if (!range.end.empty() && row.key >= range.end) return false;
        return visit(row);
      };
      ASSIGN_OR_RETURN(const bool goes_on, DecodeRows(content, visit_in_range));
      if (!goes_on) return absl::OkStatus();
      if (ahead_ != nullptr) ahead_->Forget(part);
      above.assign(last_key).push_back('\0');
    }
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
