#include "engine/db/jobs/load_files.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr uint32_t kDeletedRangesMax = 1000;

absl::Status OrderError(std::string_view key, std::string_view last) {
  return InvalidArgumentError(
      "a bulk load must be in key order, but a key of {} bytes is not above the last one of {}",
      key.size(), last.size());
}

}  // namespace

absl::Status LoadFiles::CheckOrder(const Change& change) const {
  const auto found = families_.find(change.column_family.id);
  if (found == families_.end()) return absl::OkStatus();
  const Family& family = found->second;
  if (!family.last_key.empty() && change.key <= family.last_key) {
    return OrderError(change.key, family.last_key);
  }
  const bool is_range = change.kind == ChangeKind::kDeleteRange;
  const std::string& lowest = is_range ? family.range_end : family.range_start;
  if (change.key < lowest) return OrderError(change.key, lowest);
  if (is_range && family.ranges == kDeletedRangesMax) {
    return InvalidArgumentError("a bulk load can delete {} ranges of a column family, not more",
                                kDeletedRangesMax);
  }
  return absl::OkStatus();
}

LoadFiles::Family& LoadFiles::FamilyOf(ColumnFamilyHandle column_family) {
  const auto found = families_.find(column_family.id);
  if (found != families_.end()) return found->second;
  lsm::OutputOptions options = OutputFor(context_, column_family.id, 0);
  options.builder.has_sequences = false;
  return families_.try_emplace(column_family.id, options).first->second;
}

absl::Status LoadFiles::Add(const Change& change) {
  Family& family = FamilyOf(change.column_family);
  ++changes_;
  user_bytes_ += change.key.size() + change.value.size();
  if (change.kind == ChangeKind::kDeleteRange) {
    ++family.ranges;
    family.range_start.assign(change.key);
    family.range_end.assign(change.value);
    family.tables.AddTombstone({family.range_start, family.range_end, {Sequence{0}}});
    return absl::OkStatus();
  }
  table::Entry entry;
  entry.key = change.key;
  entry.expiry_ms = change.expiry_ms;
  if (change.kind == ChangeKind::kDelete) {
    entry.kind = table::EntryKind::kDelete;
  } else if (change.value.size() < context_.options.value_threshold_bytes) {
    entry.kind = table::EntryKind::kInline;
    entry.value = change.value;
  } else {
    entry.kind = table::EntryKind::kHandle;
    ASSIGN_OR_RETURN(entry.handle, values_.Add({.column_family = change.column_family.id,
                                                .expiry_ms = change.expiry_ms,
                                                .key = change.key,
                                                .bytes = change.value}));
  }
  RETURN_IF_ERROR(family.tables.Add(entry));
  family.last_key.assign(change.key);
  return absl::OkStatus();
}

absl::Status LoadFiles::Finish() {
  for (auto& [id, family] : families_) RETURN_IF_ERROR(family.tables.Finish());
  return values_.Finish();
}

lsm::VersionEdit LoadFiles::MakeEdit() const {
  lsm::VersionEdit edit;
  for (const auto& [id, family] : families_) {
    const std::vector<lsm::NewTable>& tables = family.tables.tables();
    edit.new_tables.insert(edit.new_tables.end(), tables.begin(), tables.end());
  }
  values_.AddTo(&edit);
  return edit;
}

void LoadFiles::Discard() {
  for (auto& [id, family] : families_) family.tables.Discard();
  values_.Discard();
}

uint64_t LoadFiles::file_bytes() const {
  uint64_t bytes = values_.size_bytes();
  for (const auto& [id, family] : families_) bytes += family.tables.bytes_written();
  return bytes;
}

}  // namespace nokv
