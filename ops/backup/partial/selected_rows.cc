#include "ops/backup/partial/selected_rows.h"

#include "gateway/backend/key_encoding.h"
#include "lib/auth/users/user_store.h"
#include "ops/backup/embedded/row_forms.h"
#include "ops/text/text.h"

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr uint64_t kSelectionReportBytes = 256 << 10;

KeyRange RangeOfPrefix(std::string_view prefix) {
  return {.start = std::string(prefix), .end = cli::PrefixEnd(prefix)};
}

std::optional<KeyRange> Intersection(const KeyRange& a, const KeyRange& b) {
  KeyRange both{.start = std::max(a.start, b.start),
                .end = a.end.empty() || (!b.end.empty() && b.end < a.end) ? b.end : a.end};
  if (!both.end.empty() && both.start >= both.end) return std::nullopt;
  return both;
}

bool OverlapsAny(const std::vector<KeyRange>& ranges, const KeyRange& range) {
  return std::any_of(ranges.begin(), ranges.end(),
                     [&](const KeyRange& other) { return Intersection(other, range).has_value(); });
}

}  // namespace

std::vector<KeyRange> Selection::Ranges() const {
  if (has_all_keys()) return {KeyRange()};
  const std::string redis = {backend::kSystemByte, backend::kObjectSpace};
  return {RangeOfPrefix(redis_database ? redis : prefix), RangeOfPrefix(users::kRowsStart)};
}

bool Selection::Lacks(const KeyRange& range) const { return OverlapsAny(missing, range); }

bool Selection::LacksUsers() const { return Lacks(RangeOfPrefix(users::kRowsStart)); }

bool SelectedRows::IsChosen(std::string_view key) const {
  for (const KeyRange& range : selection_.missing) {
    if (key >= range.start && (range.end.empty() || key < range.end)) return false;
  }
  const KeyKind kind = KindOfKey(key);
  if (kind == KeyKind::kDueHash) return false;
  if (kind == KeyKind::kUser) return !selection_.LacksUsers();
  if (kind != KeyKind::kObject || !selection_.redis_database) return kind != KeyKind::kOfClusters;
  const std::optional<backend::DecodedKey> object = backend::DecodeObjectKey(key);
  return object && object->database == *selection_.redis_database &&
         object->key.starts_with(selection_.prefix);
}

absl::Status SelectedRows::ScanChosen(const KeyRange& range, RowVisitor visit) {
  bool goes_on = true;
  for (const KeyRange& chosen : selection_.Ranges()) {
    const std::optional<KeyRange> part = Intersection(chosen, range);
    if (!part || !goes_on) continue;
    RETURN_IF_ERROR(source_.Scan(*part, [&](const Row& row) -> absl::StatusOr<bool> {
      if (!IsChosen(row.key)) return true;
      ASSIGN_OR_RETURN(goes_on, visit(row));
      return goes_on;
    }));
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> SelectedRows::Prepare(Progress& progress) {
  progress.BeginStep("choosing the keys", 0);
  uint64_t keys = 0;
  uint64_t unreported_bytes = 0;
  const auto note = [&](const Row& row) -> absl::StatusOr<bool> {
    unreported_bytes += row.key.size() + row.value.size();
    if (unreported_bytes >= kSelectionReportBytes) {
      RETURN_IF_ERROR(progress.Advance(std::exchange(unreported_bytes, 0)));
    }
    const KeyKind kind = KindOfKey(row.key);
    if (kind == KeyKind::kPlain) ++keys;
    if (kind != KeyKind::kObject) return true;
    ASSIGN_OR_RETURN(const backend::Object object, ObjectOfRow(row));
    const backend::Collection& id = object.collection;
    if (id && selection_.Lacks({backend::RecordKey(id, {}), backend::RecordsEnd(id)})) {
      const auto name = backend::DecodeObjectKey(row.key).value_or(backend::DecodedKey());
      progress.Say(
          fmt::format("left out, because elements may be missing: the Redis key {} in "
                      "database {}",
                      QuoteName(name.key), name.database));
      return true;
    }
    if (id) collections_.insert(id);
    ++keys;
    return true;
  };
  RETURN_IF_ERROR(ScanChosen({}, note));
  return keys;
}

absl::StatusOr<std::vector<Span>> SelectedRows::Spans() {
  ASSIGN_OR_RETURN(std::vector<Span> spans, source_.Spans());
  std::vector<KeyRange> ranges = selection_.Ranges();
  if (const std::optional<int> database = selection_.redis_database) {
    ranges = {RangeOfPrefix(backend::SpaceStart(backend::kObjectSpace, *database))};
  }
  for (size_t i = 0; i < spans.size(); ++i) {
    const KeyRange span{spans[i].start, i + 1 < spans.size() ? spans[i + 1].start : ""};
    if (!OverlapsAny(ranges, span)) spans[i].size_bytes = 0;
  }
  return spans;
}

absl::Status SelectedRows::Scan(const KeyRange& range, RowVisitor visit) {
  return ScanChosen(range, [&](const Row& row) -> absl::StatusOr<bool> {
    const KeyKind kind = KindOfKey(row.key);
    backend::Collection id;
    uint64_t due_ms = 0;
    if (kind == KeyKind::kRecord) id = backend::CollectionOf(row.key);
    if (kind == KeyKind::kObject) {
      ASSIGN_OR_RETURN(const backend::Object object, ObjectOfRow(row));
      id = object.collection;
      due_ms = object.fields.first_ms;
    }
    if (id && !collections_.contains(id)) return true;
    ASSIGN_OR_RETURN(bool goes_on, visit(row));
    if (goes_on && due_ms != 0) {
      ASSIGN_OR_RETURN(goes_on, visit({.key = backend::DueHashKey(due_ms, row.key), .value = {}}));
    }
    if (!goes_on || !id || kind != KeyKind::kObject) return goes_on;
    return visit({.key = backend::CollectionKey(backend::kOwnerSpace, id), .value = row.key});
  });
}

}  // namespace nokv::backup
