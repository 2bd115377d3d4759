#include "engine/db/jobs/own_value_files.h"

#include "engine/table/block_compression.h"

#include <optional>
#include <string>
#include <utility>

namespace nokv {

absl::StatusOr<std::unique_ptr<log::ValueFileBuilder>> StartValueFile(
    const JobContext& context, uint32_t number, uint32_t version,
    std::unique_ptr<vfs::WritableFile>* file) {
  const std::string path = vfs::JoinPath(context.options.directory, log::ValueFileName(number));
  ASSIGN_OR_RETURN(*file, context.files.Create(path));
  return log::ValueFileBuilder::Start(**file, {.magic = log::kValuesMagic,
                                               .number = number,
                                               .boot_id = context.files.BootId(),
                                               .database_id = context.database_id,
                                               .durable = 0,
                                               .version = version});
}

absl::StatusOr<table::ValueHandle> OwnValueFiles::Add(Value value) {
  if (builder_ == nullptr) RETURN_IF_ERROR(Start());
  std::optional<std::string> compressed;
  if (value.kind == log::RecordKind::kSet && compresses()) {
    compressed = table::CompressBlock(value.bytes);
  }
  if (compressed) {
    value.kind = log::RecordKind::kSetCompressed;
    value.bytes = *compressed;
  }
  const int flags = log::kHasOrdinal | (value.expiry_ms != 0 ? log::kHasExpiry : 0);
  log::RecordDraft draft({.kind = value.kind,
                          .flags = static_cast<uint8_t>(flags),
                          .column_family = value.column_family,
                          .expiry_ms = value.expiry_ms,
                          .count = 0,
                          .key = value.key,
                          .value = value.bytes});
  const table::ValueHandle handle{log::OwnSegmentOf(number_), values_++, draft.length()};
  RETURN_IF_ERROR(builder_->AddNew(handle.segment, handle.ordinal, draft, value.key, value.bytes));
  // Not larger than a segment, so that garbage collection can free the space in small steps.
  if (builder_->size_bytes() >= context_.options.segment_bytes_max) RETURN_IF_ERROR(Finish());
  return handle;
}

absl::StatusOr<table::ValueHandle> OwnValueFiles::AddValueOf(table::Entry& entry,
                                                             uint16_t column_family,
                                                             std::string_view bytes) {
  Value value{.column_family = column_family, .bytes = bytes};
  if (entry.kind == table::EntryKind::kPart) {
    // Readers look for parts in records of groups, and don't look at the record's key.
    value.kind = log::RecordKind::kGroupEntry;
    entry.part.offset = 0;
  } else {
    value.expiry_ms = entry.expiry_ms;
    value.key = entry.key;
  }
  return Add(value);
}

absl::Status OwnValueFiles::Start() {
  const uint64_t number = context_.live_files.NextNumber();
  if (number >= log::kFirstOwnSegment) {
    return ResourceExhaustedError("{}: all numbers of value files are in use",
                                  context_.options.directory);
  }
  number_ = static_cast<uint32_t>(number);
  values_ = 0;
  const uint32_t version = compresses() ? log::kFormatCompressed : context_.log_version;
  ASSIGN_OR_RETURN(builder_, StartValueFile(context_, number_, version, &file_));
  return absl::OkStatus();
}

absl::Status OwnValueFiles::Finish() {
  if (builder_ == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(builder_->Finish());
  finished_.push_back({number_, builder_->size_bytes()});
  builder_.reset();
  file_.reset();
  return absl::OkStatus();
}

void OwnValueFiles::AddTo(lsm::VersionEdit* edit) const {
  for (const lsm::NewValueFile& file : finished_) {
    edit->new_value_files.push_back(file);
    edit->segments.push_back({log::OwnSegmentOf(file.number), file.size_bytes, file.number});
  }
}

void OwnValueFiles::Discard() {
  if (file_ != nullptr) finished_.push_back({number_, 0});
  builder_.reset();
  file_.reset();
  for (const lsm::NewValueFile& file : finished_) {
    const std::string name = log::ValueFileName(file.number);
    context_.files.Remove(vfs::JoinPath(context_.options.directory, name)).IgnoreError();
  }
  finished_.clear();
}

uint64_t OwnValueFiles::size_bytes() const {
  uint64_t bytes = 0;
  for (const lsm::NewValueFile& file : finished_) bytes += file.size_bytes;
  return bytes;
}

}  // namespace nokv
