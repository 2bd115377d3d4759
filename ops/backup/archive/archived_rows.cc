#include "ops/backup/archive/archived_rows.h"

#include "ops/backup/rows/background_job.h"

#include <algorithm>
#include <span>

namespace nokv::backup {
namespace {

constexpr uint64_t kArchiveSpansMax = 32 << 10;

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

}  // namespace

std::string ArchivedRows::Fingerprint() const {
  std::string hashes;
  for (const PartRef& page : list_.pages) hashes.append(page.hash.data(), page.hash.size());
  return HashText(HashOfContent(hashes));
}

absl::Status ArchivedRows::Verify(HashSet& checked, Executor& executor, Progress& progress) const {
  BackgroundJob tasks(executor);
  const auto check_page = [&](const PartRef& page) -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, parts_.ReadPage(page));
    for (const PartRef& part : parts) {
      if (!checked.Insert(part.hash)) continue;
      RETURN_IF_ERROR(progress.Advance(part.data_bytes));
      tasks.SubmitOrRun(part.content_bytes,
                        [this, part] { return parts_.ReadPart(part).status(); });
    }
    return absl::OkStatus();
  };
  for (const PartRef& page : list_.pages) {
    if (!tasks.status().ok()) break;
    if (checked.Insert(page.hash)) tasks.Note(check_page(page));
  }
  return tasks.Wait();
}

absl::StatusOr<std::vector<Span>> ArchivedRows::Spans() {
  uint64_t total_bytes = 0;
  for (const PartRef& page : list_.pages) total_bytes += page.data_bytes;
  std::vector<Span> spans(1);
  for (const PartRef& page : list_.pages) {
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, parts_.ReadPage(page));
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
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, parts_.ReadPage(page));
    for (const PartRef& part : RefsIn(parts, range)) {
      if (part.first_key < above) {
        return DataLossError("{}: overlaps the part before it", parts_.PathOf(part.hash));
      }
      ASSIGN_OR_RETURN(const std::string content, parts_.ReadPart(part));
      std::string_view last_key;
      const auto visit_in_range = [&](const Row& row) -> absl::StatusOr<bool> {
        last_key = row.key;
        if (row.key < range.start) return true;
        if (!range.end.empty() && row.key >= range.end) return false;
        return visit(row);
      };
      ASSIGN_OR_RETURN(const bool goes_on, DecodeRows(content, visit_in_range));
      if (!goes_on) return absl::OkStatus();
      above.assign(last_key).push_back('\0');
    }
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
