#include "ops/backup/changes/segment_files.h"

#include "ops/backup/archive/part_files.h"
#include "ops/backup/changes/times.h"
#include "ops/backup/rows/background_job.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::backup {
namespace {

constexpr const char* kChangesFolder = "changes";
constexpr uint64_t kSegmentsPerFolder = 10'000;

// Returns 0 for the name of another file.
uint64_t NumberOfSegment(std::string_view name) {
  uint64_t number = 0;
  for (const char c : name) {
    if (c >= '0' && c <= '9') number = number * 10 + static_cast<uint64_t>(c - '0');
  }
  return name == SegmentFiles::NameOf(number) ? number : 0;
}

}  // namespace

std::string SegmentFiles::NameOf(uint64_t number) {
  return fmt::format("{}/{:08}/{:04}", kChangesFolder, number / kSegmentsPerFolder,
                     number % kSegmentsPerFolder);
}

absl::StatusOr<Segment> SegmentFiles::Read(uint64_t number) const {
  const absl::StatusOr<std::string> file = store_.Get(NameOf(number), kPartFileBytesMax);
  if (absl::IsNotFound(file.status())) return DataLossError("{}: is missing", PathOf(number));
  RETURN_IF_ERROR(file.status());
  absl::StatusOr<Segment> segment = DecodeSegment(*file);
  RETURN_IF_ERROR(InFile(PathOf(number), segment.status()));
  if (segment->header.number == number) return segment;
  return DataLossError("{}: was changed: it has the content of another segment", PathOf(number));
}

absl::StatusOr<SegmentHeader> SegmentFiles::FirstIntact(uint64_t from, uint64_t to) const {
  for (;; from = from < to ? from + 1 : from - 1) {
    const absl::StatusOr<Segment> segment = Read(from);
    if (segment.ok()) return segment->header;
    if (!absl::IsDataLoss(segment.status())) return segment.status();
    if (from == to) return SegmentHeader();
  }
}

absl::StatusOr<uint64_t> SegmentFiles::Last() const {
  uint64_t last = 0;
  bool has_passed_end = false;
  for (uint64_t step = 1; step > 0;) {
    uint64_t found = 0;
    const Listing later{.folder = kChangesFolder, .after = NameOf(last + step - 1)};
    RETURN_IF_ERROR(store_.List(later, [&](const ObjectInfo& object) {
      found = NumberOfSegment(object.name);
      return found == 0;
    }));
    last = std::max(last, found);
    has_passed_end |= found == 0;
    step = has_passed_end ? step / 2 : step * 2;
  }
  return last;
}

absl::StatusOr<SegmentIndex> SegmentFiles::Index() const {
  SegmentIndex index;
  std::vector<Chain> runs;  // Consecutive numbers, which may belong to several chains.
  RETURN_IF_ERROR(store_.List({.folder = kChangesFolder}, [&](const ObjectInfo& object) {
    const uint64_t number = NumberOfSegment(object.name);
    if (number == 0) return true;
    if (runs.empty() || number != index.last + 1) runs.push_back({.first = number});
    runs.back().last = index.last = number;
    index.size_bytes += object.size_bytes;
    return true;
  }));
  while (!runs.empty()) {
    const Chain run = runs.back();
    runs.pop_back();
    ASSIGN_OR_RETURN(const SegmentHeader last, FirstIntact(run.last, run.first));
    if (last.number == 0) continue;
    if (last.chain > run.first) runs.push_back({.first = run.first, .last = last.chain - 1});
    ASSIGN_OR_RETURN(const SegmentHeader first,
                     FirstIntact(std::max(run.first, last.chain), last.number));
    if (first.number == 0) continue;  // Retention has deleted them meanwhile.
    index.chains.push_back({.first = first.number,
                            .last = last.number,
                            .cluster_id = last.cluster_id,
                            .after_ts = first.after_ts,
                            .complete_ts = last.complete_ts,
                            .is_cut = first.number != last.chain});
  }
  std::reverse(index.chains.begin(), index.chains.end());
  return index;
}

absl::StatusOr<Chain> SegmentFiles::After(Chain chain, uint64_t ts) const {
  for (uint64_t high = chain.last; chain.first < high;) {
    const uint64_t middle = high - (high - chain.first) / 2;
    ASSIGN_OR_RETURN(const SegmentHeader header, FirstIntact(middle, high));
    if (header.number != 0 && header.after_ts <= ts) {
      chain.first = header.number;
    } else {
      high = middle - 1;
    }
  }
  chain.after_ts = ts;
  return chain;
}

absl::Status SegmentFiles::Replay(const Chain& chain, Executor& executor, Progress& progress,
                                  ChangeVisitor visit) const {
  uint64_t complete_ts = chain.after_ts;
  std::optional<ContentHash> previous;
  const auto apply = [&](const absl::StatusOr<Segment>& segment) -> absl::Status {
    RETURN_IF_ERROR(segment.status());
    const SegmentHeader& header = segment->header;
    const bool continues =
        previous ? header.previous_hash == *previous : header.after_ts <= chain.after_ts;
    if (!continues || header.cluster_id != chain.cluster_id) {
      return DataLossError("{}: doesn't continue the segment before it", PathOf(header.number));
    }
    RETURN_IF_ERROR(DecodeChanges(*segment, [&](const CommittedRow& change) {
      const uint64_t ts = change.commit_ts;
      return ts > chain.after_ts && ts <= chain.complete_ts ? visit(change) : absl::OkStatus();
    }));
    previous = segment->hash;
    complete_ts = std::max(complete_ts, header.complete_ts);
    return progress.Advance(segment->compressed.size());
  };

  std::vector<absl::StatusOr<Segment>> ahead;  // The next segment is at the back.
  for (uint64_t number = chain.first; complete_ts < chain.complete_ts; ++number) {
    if (ahead.empty()) {
      ahead.resize(std::clamp<uint64_t>(chain.last + 1 - number, 1, kParallelRequests));
      BackgroundJob reads(executor);
      for (size_t i = 0; i < ahead.size(); ++i) {
        reads.Submit([&, i] {
          ahead[ahead.size() - 1 - i] = Read(number + i);
          return absl::OkStatus();  // A failure counts only if the segment is needed.
        });
      }
      RETURN_IF_ERROR(reads.Wait());
    }
    const absl::Status status = apply(ahead.back());
    if (absl::IsDataLoss(status)) {
      return DataLossError(
          "{}\nthe changes are intact up to {}: restore with --at {}, or from a later backup",
          StdView(status.message()), TimeText(complete_ts), complete_ts);
    }
    RETURN_IF_ERROR(status);
    ahead.pop_back();
  }
  return absl::OkStatus();
}

absl::Status SegmentFiles::DeleteBefore(uint64_t number, Executor& executor,
                                        Progress& progress) const {
  BackgroundJob deletions(executor);
  const auto remove = [&](const ObjectInfo& object) -> absl::StatusOr<bool> {
    const uint64_t found = NumberOfSegment(object.name);
    if (found >= number) return false;
    if (found != 0)
      deletions.SubmitOrRun(0, [this, found] { return store_.Delete(NameOf(found)); });
    RETURN_IF_ERROR(progress.Advance(0));
    return deletions.status().ok();
  };
  deletions.Note(store_.List({.folder = kChangesFolder}, remove));
  return deletions.Wait();
}

}  // namespace nokv::backup
