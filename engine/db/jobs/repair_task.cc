#include "engine/db/jobs/repair_task.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

absl::Status CheckValueRecord(const log::ValueLogReader& reader, uint32_t ordinal) {
  std::string scratch;
  log::Position position = 0;
  ASSIGN_OR_RETURN(const std::string_view header,
                   reader.ReadRaw(ordinal, log::kRecordHeaderBytes, &position, &scratch));
  return reader.ReadValue(ordinal, log::RecordLength(header), {.verify = true}, &scratch).status();
}

}  // namespace

absl::StatusOr<bool> RepairTask::Step() {
  if (!waiting_.has_value()) waiting_ = context_.damage.List();
  if (waiting_->empty()) return StepCollection();
  if (context_.host.IsClosing()) return absl::CancelledError("closing");
  const absl::StatusOr<bool> has_more = Advance(waiting_->back().file);
  // Damage in another file may be in the way. Then that one is repaired first.
  if (!has_more.ok()) {
    const absl::Status& status = has_more.status();
    if (!absl::IsDataLoss(status) || !context_.damage.Note(status)) return status;
  }
  if (!has_more.value_or(false)) waiting_->pop_back();
  return false;
}

absl::StatusOr<bool> RepairTask::StepCollection() {
  if (collectable_.empty()) {
    context_.host.PurgeSoon();
    return true;
  }
  if (!collection_.has_value()) collection_.emplace(context_, collected_).LimitTo(collectable_);
  absl::StatusOr<bool> done = collection_->Step();
  if (absl::IsDataLoss(done.status())) findings_.erase(collectable_);
  return done;
}

RepairTask::Target RepairTask::Locate(const std::string& file) const {
  Target target{.file = file, .name = *ParseFileName(file), .version = context_.state.version()};
  const FileKind kind = target.name.kind;
  const uint64_t number = target.name.number;
  target.is_held = kind == FileKind::kSegment &&
                   target.version->held_segments().contains(static_cast<uint32_t>(number));
  for (const auto& [segment, space] : target.version->segments()) {
    const bool is_in_file = space.value_file == 0
                                ? kind == FileKind::kSegment && segment == number
                                : kind == FileKind::kValueFile && space.value_file == number;
    if (is_in_file) target.segments.insert(segment);
  }
  const auto is_affected = [&](const lsm::TableFile& table) {
    if (kind == FileKind::kTable) return table.number == number;
    return std::any_of(table.summary.segments.begin(), table.summary.segments.end(),
                       [&](const auto& used) { return target.segments.contains(used.segment); });
  };
  for (const auto& [id, family] : target.version->families()) {
    for (uint32_t level = 0; level < lsm::kLevels; ++level) {
      for (const lsm::TableRef& table : family.levels[level]) {
        if (is_affected(*table)) target.tables.push_back({id, level, table});
      }
    }
  }
  return target;
}

absl::StatusOr<bool> RepairTask::Advance(const std::string& file) {
  const FileName name = *ParseFileName(file);
  if (name.kind == FileKind::kManifest || name.kind == FileKind::kCurrent) {
    RETURN_IF_ERROR(context_.repair.ReplaceManifest());
  } else if (name.kind == FileKind::kSegment) {
    ASSIGN_OR_RETURN(const RepairHost::Vacating vacating,
                     context_.repair.Vacate(static_cast<uint32_t>(name.number)));
    if (vacating != RepairHost::Vacating::kDone) return vacating == RepairHost::Vacating::kGoesOn;
  }
  const Target target = Locate(file);
  if (target.tables.empty() && target.segments.empty() && !target.is_held) {
    findings_.erase(file);
    context_.damage.Remove(file);
    return false;
  }
  if (context_.damage.TakeNews(file)) findings_.erase(file);
  RepairFindings& findings = findings_[file];
  for (const PlacedTable& table : target.tables) {
    if (findings.tables.contains(table.file->number)) continue;
    RETURN_IF_ERROR(Examine(target, table, findings));
    return true;
  }
  // Forget the tables that are gone.
  RepairFindings kept{.records = std::move(findings.records), .tables = {}, .checked = {}};
  for (const PlacedTable& table : target.tables) {
    kept.tables.insert(findings.tables.extract(table.file->number));
  }
  findings = std::move(kept);
  return AdvanceTables(target, findings);
}

absl::Status RepairTask::Examine(const Target& target, const PlacedTable& table,
                                 RepairFindings& findings) {
  bool must_change = target.name.kind == FileKind::kTable;
  for (const uint32_t segment : target.segments) {
    ASSIGN_OR_RETURN(const std::vector<uint32_t> live, table.file->table->LiveOrdinals(segment));
    for (const uint32_t ordinal : live) {
      if (!findings.checked.contains({segment, ordinal})) {
        const absl::Status status = CheckValueRecord(*target.version->reader(segment), ordinal);
        if (!status.ok() && !IsUnreadable(status)) return status;
        if (!status.ok()) findings.records.emplace(segment, ordinal);
        findings.checked.emplace(segment, ordinal);
      }
      must_change |= findings.records.contains({segment, ordinal});
    }
  }
  std::optional<std::vector<LostVersions>> lost;
  if (must_change) {
    ASSIGN_OR_RETURN(lost,
                     TableSalvage(context_, *target.version, table, findings.records).Examine());
  }
  findings.tables[table.file->number] = std::move(lost);
  return absl::OkStatus();
}

absl::StatusOr<bool> RepairTask::AdvanceTables(const Target& target, RepairFindings& findings) {
  std::vector<LostKeys> keys;
  const PlacedTable* lossless = nullptr;
  const PlacedTable* next = nullptr;
  for (const PlacedTable& table : target.tables) {
    const auto& lost = findings.tables.at(table.file->number);
    if (!lost.has_value()) continue;
    const size_t keys_before = keys.size();
    for (const LostVersions& versions : *lost) {
      if (versions.IsNeeded(context_)) keys.push_back(versions.keys);
    }
    (keys.size() == keys_before ? lossless : next) = &table;
  }
  std::vector<LostEntry> entries;
  if (target.is_held) {
    entries = context_.repair.LostEntriesIn(static_cast<uint32_t>(target.name.number));
  }
  context_.damage.SetLoss(target.file, std::move(keys), std::move(entries));
  if (lossless != nullptr) next = lossless;
  if (next == nullptr) {
    if (!target.is_held) collectable_ = target.file;
    return false;
  }
  const std::vector<Sequence> snapshots = context_.state.tables().snapshots;
  const std::vector<LostKeys> discardable =
      context_.damage.Discardable(target.file, snapshots.empty() ? kSequenceMax : snapshots[0]);
  if (lossless == nullptr && discardable.empty()) return false;
  // If the table has lost more by now, it stays and is examined again.
  findings.tables.erase(next->file->number);
  return TableSalvage(context_, *target.version, *next, findings.records).Rewrite(discardable);
}

}  // namespace nokv
