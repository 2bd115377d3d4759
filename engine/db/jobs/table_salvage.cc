#include "engine/db/jobs/table_salvage.h"

#include "engine/db/state/failures.h"
#include "engine/db/state/stored_value.h"

namespace nokv {

bool LostVersions::IsNeeded(const JobContext& context) const {
  if (expiry_ms != 0 && expiry_ms <= context.clock.WallMillis()) return false;
  return sequence == 0 || !context.repair.IsHidden(keys.column_family.id, keys.first, sequence);
}

absl::StatusOr<std::vector<LostVersions>> TableSalvage::Examine() {
  RETURN_IF_ERROR(Walk(nullptr));
  return std::move(lost_);
}

absl::Status TableSalvage::Walk(lsm::TableOutputs* outputs) {
  return table_.file->table->Salvage(
      [&](table::Entry entry) -> absl::Status {
        if (entry.has_handle() && damaged_.contains({entry.handle.segment, entry.handle.ordinal})) {
          RETURN_IF_ERROR(RescueValue(entry, /*copies=*/outputs != nullptr));
        }
        return outputs == nullptr ? absl::OkStatus() : outputs->Add(entry);
      },
      [&](const table::Table::LostBlock& block) {
        if (!context_.damage.Note(block.cause)) return block.cause;
        if (!lost_.empty() && lost_.back().sequence == 0 && lost_.back().keys.last == block.first) {
          lost_.back().keys.last = block.last;
        } else {
          lost_.push_back({.keys = {{table_.family}, block.first, block.last}});
        }
        return absl::OkStatus();
      });
}

absl::Status TableSalvage::RescueValue(table::Entry& entry, bool copies) {
  std::string scratch;
  const absl::StatusOr<std::string_view> value = ReadStored(
      *version_.reader(entry.handle.segment), StoredValue::Of(entry), {.verify = true}, &scratch);
  if (value.ok()) {
    if (!copies) return absl::OkStatus();
    ASSIGN_OR_RETURN(entry.handle, values_.AddValueOf(entry, table_.family, *value));
    return absl::OkStatus();
  }
  if (!IsUnreadable(value.status())) return value.status();
  const std::string key(entry.key);
  lost_.push_back({{{table_.family}, key, key}, entry.sequence, entry.expiry_ms});
  // A deletion keeps older versions of the key hidden.
  entry.kind = table::EntryKind::kDelete;
  entry.expiry_ms = 0;
  entry.value = {};
  return absl::OkStatus();
}

absl::StatusOr<bool> TableSalvage::Write(std::span<const LostKeys> discardable,
                                         lsm::TableOutputs& outputs) {
  RETURN_IF_ERROR(Walk(&outputs));
  for (const LostVersions& lost : lost_) {
    if (!CoversKeys(discardable, lost.keys) && lost.IsNeeded(context_)) return false;
  }
  RETURN_IF_ERROR(outputs.Finish());
  RETURN_IF_ERROR(values_.Finish());
  return true;
}

absl::StatusOr<bool> TableSalvage::Rewrite(std::span<const LostKeys> discardable) {
  lsm::OutputOptions options = OutputFor(context_, table_.family, table_.level);
  options.table_bytes_target = UINT64_MAX;
  const lsm::RangeTombstones tombstones(table_.file->table->range_tombstones());
  lsm::TableOutputs outputs(options, tombstones.fragments());
  absl::StatusOr<bool> written = Write(discardable, outputs);
  if (written.value_or(false)) {
    lsm::VersionEdit edit;
    edit.deleted_tables.push_back({table_.family, table_.level, table_.file->number});
    edit.new_tables = outputs.tables();
    values_.AddTo(&edit);
    const absl::Status installed = context_.repair.InstallSalvaged(edit);
    if (installed.ok()) return true;
    if (!IsShortage(installed)) return installed;  // The manifest may refer to the new files.
    written = installed;
  }
  outputs.Discard();
  values_.Discard();
  return written;
}

}  // namespace nokv
