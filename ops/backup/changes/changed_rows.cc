#include "ops/backup/changes/changed_rows.h"

#include "engine/base/codec.h"
#include "lib/auth/users/user_store.h"
#include "pd/timestamp.h"

#include <algorithm>
#include <memory>
#include <string>

namespace nokv::backup {
namespace {

constexpr uint64_t kChangedSpanBytesMin = 1 << 20;
constexpr uint64_t kChangedSpansMax = 32 << 10;

}  // namespace

absl::Status ChangedRows::Put(const Row& row) {
  std::string value;
  PutFixed(value, row.expiry_ms);
  value += row.value;
  return scratch_.Set(row.key, value);
}

absl::Status ChangedRows::Apply(const CommittedRow& change) {
  const Row& row = change.row;
  applied_bytes_ += row.key.size() + row.value.size();
  if (row.key != users::kRowsStart) return change.is_delete ? scratch_.Set(row.key, "") : Put(row);
  replaces_users_ = true;
  RETURN_IF_ERROR(scratch_.DeleteRange(users::kRowsStart, users::kRowsEnd));
  const auto put = [this](const Row& user) -> absl::StatusOr<bool> {
    RETURN_IF_ERROR(Put(user));
    return true;
  };
  return DecodeRows(row.value, put).status();
}

absl::StatusOr<std::vector<Span>> ChangedRows::Spans() {
  ASSIGN_OR_RETURN(const std::vector<Span> base, base_.Spans());
  const uint64_t span_bytes = std::max(kChangedSpanBytesMin, applied_bytes_ / kChangedSpansMax);
  std::vector<Span> spans;
  const std::unique_ptr<Iterator> changes = scratch_.NewIterator({});
  changes->SeekToFirst();
  for (size_t i = 0; i < base.size(); ++i) {
    spans.push_back(base[i]);
    uint64_t changed_bytes = 0;
    while (changes->Valid() && (i + 1 == base.size() || changes->key() < base[i + 1].start)) {
      if (changed_bytes >= std::max(span_bytes, base[i].size_bytes)) {
        spans.push_back({.start = std::string(changes->key())});
        changed_bytes = 0;
      }
      changed_bytes += changes->key().size();
      changed_bytes += changes->value().size();
      RETURN_IF_ERROR(changes->status());
      spans.back().size_bytes = std::max(spans.back().size_bytes, changed_bytes);
      changes->Next();
    }
  }
  RETURN_IF_ERROR(changes->status());
  return spans;
}

absl::Status ChangedRows::Scan(const KeyRange& range, RowVisitor visit) {
  const std::unique_ptr<Iterator> changes =
      scratch_.NewIterator({.lower_bound = range.start, .upper_bound = range.end});
  changes->SeekToFirst();
  bool goes_on = true;
  const auto pass = [&](const Row& row) -> absl::Status {
    if (row.expiry_ms != 0 && row.expiry_ms <= pd::PhysicalMs(at_ts_)) return absl::OkStatus();
    ASSIGN_OR_RETURN(goes_on, visit(row));
    return absl::OkStatus();
  };
  const auto pass_change = [&]() -> absl::Status {
    const std::string_view value = changes->value();
    RETURN_IF_ERROR(changes->status());
    if (!value.empty()) {
      RETURN_IF_ERROR(pass({.key = changes->key(),
                            .value = value.substr(sizeof(uint64_t)),
                            .expiry_ms = LoadFixed<uint64_t>(value.data())}));
    }
    changes->Next();
    return changes->status();
  };
  RETURN_IF_ERROR(changes->status());
  const auto merge = [&](const Row& row) -> absl::StatusOr<bool> {
    while (goes_on && changes->Valid() && changes->key() < row.key) RETURN_IF_ERROR(pass_change());
    const bool is_replaced = (changes->Valid() && changes->key() == row.key) ||
                             (replaces_users_ && row.key.starts_with(users::kRowsStart));
    if (goes_on && !is_replaced) RETURN_IF_ERROR(pass(row));
    return goes_on;
  };
  RETURN_IF_ERROR(base_.Scan(range, merge));
  while (goes_on && changes->Valid()) RETURN_IF_ERROR(pass_change());
  return absl::OkStatus();
}

}  // namespace nokv::backup
