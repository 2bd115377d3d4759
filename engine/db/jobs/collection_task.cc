#include "engine/db/jobs/collection_task.h"

#include "engine/base/injected_fault.h"
#include "engine/base/prefetch.h"
#include "engine/db/jobs/own_value_files.h"
#include "engine/db/point/point_table.h"
#include "engine/db/state/failures.h"
#include "engine/lsm/small_files.h"
#include "engine/lsm/value_order.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr uint64_t kBytesPerStep = 1 << 20;

// The values of a file are copied in its order, so large pieces are read from disk at once.
constexpr uint32_t kBytesReadAhead = 512 << 10;
// The processor doesn't prefetch across the gaps of dead values.
constexpr size_t kValuesAhead = 4;
constexpr double kDeadRatioMin = 0.10;  // Rewriting fuller files costs more than it frees.

// A file that holds values: a segment of the log, or a value file with several segments in it.
struct Candidate {
  uint32_t value_file = 0;
  std::vector<uint32_t> segments;
  uint64_t size_bytes = 0;
  uint64_t live_bytes = 0;

  std::string name() const {
    return value_file == 0 ? log::SegmentFileName(segments[0]) : log::ValueFileName(value_file);
  }

  double dead_ratio() const {
    return size_bytes == 0
               ? 0
               : 1.0 - static_cast<double>(live_bytes) / static_cast<double>(size_bytes);
  }
};

std::vector<Candidate> ListCandidates(const lsm::Version& version) {
  std::map<uint32_t, Candidate> files;
  std::vector<Candidate> candidates;
  for (const auto& [number, space] : version.segments()) {
    if (space.value_file == 0) {
      if (version.held_segments().contains(number)) continue;  // Its file must stay anyway.
      const uint64_t live = std::min(space.live_bytes, space.size_bytes);
      candidates.push_back({0, {number}, space.size_bytes, live});
      continue;
    }
    Candidate& file = files[space.value_file];
    const lsm::ValueFileSpace& whole = version.value_files().at(space.value_file);
    file.value_file = space.value_file;
    file.segments.push_back(number);
    file.size_bytes = whole.size_bytes;
    file.live_bytes = std::min(whole.live_bytes, whole.size_bytes);
  }
  for (auto& [number, file] : files) candidates.push_back(std::move(file));
  std::sort(candidates.begin(), candidates.end(),
            [](const Candidate& a, const Candidate& b) { return a.dead_ratio() > b.dead_ratio(); });
  return candidates;
}

// The small files for one merge, or none if there are only a few.
std::vector<Candidate> ListSmallFiles(const JobContext& context, const lsm::Version& version) {
  if (context.space.is_full() || !context.damage.is_empty()) return {};
  const uint64_t small_bytes = lsm::SmallSegmentBytes(context.options.segment_bytes_max);
  std::vector<Candidate> small;
  uint64_t bytes = 0;
  for (Candidate& candidate : ListCandidates(version)) {
    if (candidate.size_bytes >= small_bytes) continue;
    bytes += candidate.size_bytes;
    if (bytes > lsm::kSmallMergeFactor * small_bytes) break;
    small.push_back(std::move(candidate));
  }
  if (small.size() < lsm::kSmallFilesToMerge) small.clear();
  return small;
}

// The ordinals of `segment` that any table refers to.
absl::StatusOr<std::vector<uint32_t>> LiveOrdinals(const lsm::Version& version, uint32_t segment) {
  std::vector<uint32_t> all;
  for (const auto& [id, family] : version.families()) {
    for (const lsm::TableList& level : family.levels) {
      for (const lsm::TableRef& file : level) {
        const auto& references = file->summary.segments;
        const bool refers = std::any_of(
            references.begin(), references.end(),
            [segment](const table::SegmentReference& r) { return r.segment == segment; });
        if (!refers) continue;
        ASSIGN_OR_RETURN(const std::vector<uint32_t> own, file->table->LiveOrdinals(segment));
        all.insert(all.end(), own.begin(), own.end());
      }
    }
  }
  std::sort(all.begin(), all.end());
  // Several tables may refer to the same record.
  all.erase(std::unique(all.begin(), all.end()), all.end());
  if (Injected(Fault::kCollectFreesLiveSegment) && all.size() > 1) all.pop_back();
  return all;
}

}  // namespace

absl::StatusOr<bool> CollectionTask::FreeDeadSegments() {
  std::shared_ptr<const lsm::Version> version = context_.state.version();
  lsm::VersionEdit edit;
  std::map<uint32_t, uint32_t> left;  // Number of segments that stay, by value file.
  for (const auto& [number, file] : version->value_files()) left[number] = file.segments;
  for (const auto& [number, space] : version->segments()) {
    // A memtable may refer to a held segment although no table does.
    if (version->held_segments().contains(number)) continue;
    const bool is_dead = space.live_values == 0 || (Injected(Fault::kLivenessCountsTwice) &&
                                                    space.live_bytes < space.size_bytes / 2);
    if (!is_dead) continue;
    edit.freed_segments.push_back(number);
    if (space.value_file != 0) --left[space.value_file];
  }
  for (const auto& [number, segments] : left) {
    if (segments == 0) edit.deleted_value_files.push_back(number);
  }
  if (edit.freed_segments.empty() && edit.deleted_value_files.empty()) return false;
  RETURN_IF_ERROR(context_.host.Install(edit, nullptr));
  version.reset();  // It keeps the freed files open.
  context_.host.PurgeSoon();
  return true;
}

bool CollectionTask::HasTooMuchDead(const lsm::Version& version) const {
  if (context_.space.is_full()) return true;
  const SpaceBudget& budget = context_.space.budget();
  double allowed = budget.dead_share_known;
  if (lsm::HasTableToSort(version, context_.space.ScansBeforeSorting(version))) {
    allowed = context_.space.DeadShareWhileSorting(version);
  } else if (context_.host.WantsSpace()) {
    allowed = std::min(allowed, kDeadRatioMin);
  } else if (!context_.host.IsUrgent() && context_.options.environment.executor == nullptr) {
    // Otherwise a small database would copy most of its values after each flush. With the
    // program's own executor, nothing may notice later that the database is quiet.
    const uint64_t bytes_max = version.live_value_bytes() + context_.options.segment_bytes_max / 2;
    if (version.segment_bytes() <= bytes_max) return false;
  }
  return version.dead_value_share() > allowed;
}

void CollectionTask::Take(const std::vector<uint32_t>& segments, uint32_t value_file) {
  for (const uint32_t segment : segments) victims_.push_back({.segment = segment});
  if (value_file != 0) value_files_.push_back(value_file);
}

void CollectionTask::PickVictims() {
  version_ = context_.state.version();
  if (!only_file_.empty()) {
    for (const Candidate& file : ListCandidates(*version_)) {
      if (file.name() == only_file_) Take(file.segments, file.value_file);
    }
    return;
  }
  if (!only_small_files_) PickDeadFiles();
  if (victims_.empty() && !dead_ratio_min_.has_value()) {
    for (const Candidate& file : ListSmallFiles(context_, *version_)) {
      Take(file.segments, file.value_file);
    }
  }
  std::sort(victims_.begin(), victims_.end(),
            [](const auto& a, const auto& b) { return a.segment < b.segment; });
}

void CollectionTask::PickDeadFiles() {
  const bool is_forced = dead_ratio_min_.has_value();
  if (!is_forced && !HasTooMuchDead(*version_)) return;

  // Collection runs when space is short, so its jobs are smaller than those of sorting.
  uint64_t output_max = MovedBytesMax(version_->live_value_bytes() / 2);
  if (context_.space.is_full()) {
    const uint64_t free = context_.files.FreeBytes(context_.options.directory).value_or(0);
    output_max = std::clamp<uint64_t>(free / 2, 1, output_max);
  }
  uint64_t live_taken = 0;
  std::erase_if(collected_,
                [&](const auto& file) { return !version_->value_files().contains(file.first); });
  for (const Candidate& candidate : ListCandidates(*version_)) {
    const double ratio = candidate.dead_ratio();
    // A file of sparse values has an index of more than a tenth of its size, which looks like dead
    // bytes. Rewriting it would free nothing, and an idle database would rewrite it for ever.
    const auto collected = collected_.find(candidate.value_file);
    const bool is_as_new = collected != collected_.end() &&
                           static_cast<double>(candidate.live_bytes) >=
                               (1 - kDeadRatioMin) * static_cast<double>(collected->second);
    if (is_as_new && !is_forced) continue;
    // Headers and footers also count as dead, but a rewrite can't free them.
    if (ratio < kDeadRatioMin || (is_forced && ratio <= *dead_ratio_min_)) break;
    if (live_taken > 0 && live_taken + candidate.live_bytes > output_max) break;
    if (context_.damage.NeedsRepair(candidate.name())) continue;
    Take(candidate.segments, candidate.value_file);
    live_taken += candidate.live_bytes;
    if (live_taken >= output_max) break;
  }
}

absl::Status CollectionTask::CreateFile() {
  number_ = static_cast<uint32_t>(context_.live_files.NextNumber());
  uint32_t version = context_.log_version;
  for (const MovedValues& victim : victims_) {
    version = std::max(version, version_->reader(victim.segment)->format_version());
  }
  ASSIGN_OR_RETURN(builder_, StartValueFile(context_, number_, version, &file_));
  return absl::OkStatus();
}

absl::Status CollectionTask::CopyLiveValues() {
  uint64_t copied = 0;
  uint64_t next_read = 0;  // When `copied` has reached this, the next part of the file is needed.
  uint32_t length = 0;     // Of the last record.
  std::string scratch;
  while (next_victim_ < victims_.size() && copied < kBytesPerStep) {
    MovedValues& victim = victims_[next_victim_];
    const log::ValueLogReader* reader = version_->reader(victim.segment);
    if (!victim_loaded_) {
      ASSIGN_OR_RETURN(victim.ordinals, LiveOrdinals(*version_, victim.segment));
      victim_loaded_ = true;
      next_ordinal_ = 0;
    }
    for (; next_ordinal_ < victim.ordinals.size() && copied < kBytesPerStep; ++next_ordinal_) {
      const uint32_t ordinal = victim.ordinals[next_ordinal_];
      if (copied >= next_read) {
        reader->StartRead(ordinal, 0, kBytesReadAhead);
        next_read = copied + kBytesReadAhead / 4;  // Much of the file may be dead.
      }
      if (next_ordinal_ + kValuesAhead < victim.ordinals.size()) {
        // Its length is not known yet, but neighbours are mostly alike.
        const char* const next =
            reader->Locate(victim.ordinals[next_ordinal_ + kValuesAhead], length).bytes;
        if (next != nullptr) PrefetchBytesForLater(next, length);
      }
      log::Position position = 0;
      ASSIGN_OR_RETURN(std::string_view bytes,
                       reader->ReadRaw(ordinal, log::kRecordHeaderBytes, &position, &scratch));
      length = log::RecordLength(bytes);
      if (length > kBytesReadAhead) reader->StartRead(ordinal, 0, length);
      ASSIGN_OR_RETURN(bytes, reader->ReadRaw(ordinal, length, &position, &scratch));
      // Check each record, so that damage isn't copied. Its checksum covers its original position.
      ASSIGN_OR_RETURN(const log::Record record,
                       reader->Check(bytes, position, log::OffsetOf(position)));
      RETURN_IF_ERROR(builder_->Add(victim.segment, ordinal, position, bytes));
      const uint64_t hash = table::Table::HashKey(record.key);
      victim.hashes.push_back(PointTable::HashOf(hash, record.column_family));
      copied += bytes.size();
    }
    if (next_ordinal_ < victim.ordinals.size()) break;
    ++next_victim_;
    victim_loaded_ = false;
  }
  context_.counters.Add(Counter::kCollectedBytes, copied);
  return absl::OkStatus();
}

absl::Status CollectionTask::Install() {
  lsm::VersionEdit edit;
  // A merge may have dropped the last live value of a segment after FreeDeadSegments() looked.
  for (const MovedValues& victim : victims_) {
    if (victim.ordinals.empty()) {
      edit.freed_segments.push_back(victim.segment);
      continue;
    }
    const uint64_t size = version_->segments().at(victim.segment).size_bytes;
    edit.segments.push_back({victim.segment, size, number_});
  }
  if (!edit.segments.empty()) {
    RETURN_IF_ERROR(builder_->Finish());
    edit.new_value_files.push_back({number_, builder_->size_bytes()});
  }
  edit.deleted_value_files = value_files_;
  RETURN_IF_ERROR(context_.host.InstallMoved(edit, victims_));
  const std::shared_ptr<const lsm::Version> installed = context_.state.version();
  const auto made = installed->value_files().find(number_);
  if (made != installed->value_files().end()) collected_[number_] = made->second.live_bytes;
  if (edit.segments.empty()) Discard();
  return absl::OkStatus();
}

absl::StatusOr<bool> CollectionTask::Step() {
  if (context_.host.IsClosing()) {
    Discard();
    return absl::CancelledError("closing");
  }
  if (!has_freed_) {
    // Each edit may free more, so look again in the next step.
    ASSIGN_OR_RETURN(const bool has_freed_groups, context_.host.ReleaseGroupSegments());
    if (has_freed_groups) return false;
    ASSIGN_OR_RETURN(const bool has_freed_dead, FreeDeadSegments());
    has_freed_ = true;
    if (has_freed_dead) return false;
  }
  if (!has_begun_) {
    has_begun_ = true;
    PickVictims();
    if (victims_.empty()) return true;
    RETURN_IF_ERROR(CreateFile());
    return false;
  }
  if (absl::Status status = CopyLiveValues(); !status.ok()) {
    Discard();
    return status;
  }
  if (next_victim_ < victims_.size()) return false;
  if (absl::Status status = Install(); !status.ok()) {
    // After any other failure the edit may be in the manifest, and the new file must stay.
    if (IsShortage(status)) Discard();
    return status;
  }
  context_.counters.Add(Counter::kCollections);
  version_.reset();
  context_.host.PurgeSoon();
  return true;
}

// Removes the new file.
void CollectionTask::Discard() {
  version_.reset();
  if (file_ == nullptr) return;
  builder_.reset();
  file_.reset();
  context_.files.Remove(vfs::JoinPath(context_.options.directory, log::ValueFileName(number_)))
      .IgnoreError();
}

}  // namespace nokv
