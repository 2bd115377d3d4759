#include "raftstore/store/storage/row_ingest.h"

#include "engine/base/codec.h"

#include <utility>

namespace nokv::store {
namespace {

// Checks everything before the first row is added.
absl::Status CheckRows(const RowRange& range, std::string_view rows) {
  Decoder decoder(rows);
  std::string_view last;
  while (!decoder.done()) {
    std::string_view key;
    std::string_view value;
    const bool is_row = decoder.LengthPrefixed(&key) && decoder.LengthPrefixed(&value);
    if (!is_row || key <= last || key < range.start || (!range.end.empty() && key >= range.end)) {
      return DataLossError("the copied rows are malformed");
    }
    last = key;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RowIngest::Add(const RowRange& range, std::string_view rows) {
  RETURN_IF_ERROR(CheckRows(range, rows));
  absl::Status status = AddChecked(range, rows);
  if (!status.ok()) load_.reset();
  return status;
}

absl::Status RowIngest::AddChecked(const RowRange& range, std::string_view rows) {
  Decoder decoder(rows);
  while (!decoder.done()) {
    std::string_view key;
    std::string_view value;
    decoder.LengthPrefixed(&key);
    decoder.LengthPrefixed(&value);
    if (load_ == nullptr) {
      ASSIGN_OR_RETURN(load_, db_.NewBulkLoad());
    }
    RETURN_IF_ERROR(load_->Set(key, value, range.family));
    if (load_->size_bytes() >= load_bytes_) RETURN_IF_ERROR(Commit());
  }
  return absl::OkStatus();
}

absl::Status RowIngest::Commit() {
  if (load_ == nullptr) return absl::OkStatus();
  const std::unique_ptr<BulkLoad> load = std::move(load_);
  return load->Commit();
}

}  // namespace nokv::store
