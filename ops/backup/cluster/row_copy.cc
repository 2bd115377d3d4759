#include "ops/backup/cluster/row_copy.h"

#include "ops/backup/cluster/cluster_users.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::backup {
namespace {

// A turn ends at the start of a span, where the next scan is cheapest, unless that is too far.
constexpr uint64_t kTurnBytes = 1 << 20;
constexpr uint64_t kTurnBytesMax = 8 << 20;

constexpr size_t kWindowBytesPerStore = 2 << 20;
constexpr size_t kWindowBytesMax = 64 << 20;

constexpr absl::Duration kSavePeriod = absl::Milliseconds(500);

}  // namespace

RowCopy::RowCopy(const Dependencies& dependencies, size_t stores)
    : dependencies_(dependencies),
      writer_(
          dependencies.calls, [this] { return MayRetry(); },
          std::clamp(stores * kWindowBytesPerStore, BatchWriter::kWindowBytesDefault,
                     kWindowBytesMax)),
      since_save_(dependencies.calls.access().clock) {}

absl::Status RowCopy::Run() {
  const std::vector<std::string>& lane_boundaries = dependencies_.plan.lane_boundaries;
  std::deque<KeyRange> lanes;
  for (size_t i = 0; i <= lane_boundaries.size(); ++i) {
    const KeyRange lane{.start = i == 0 ? "" : lane_boundaries[i - 1],
                        .end = i == lane_boundaries.size() ? "" : lane_boundaries[i]};
    for (KeyRange& part : dependencies_.state.written.Missing(lane)) {
      lanes.push_back(std::move(part));
    }
  }
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, dependencies_.calls.GetTimestamp());
  now_ms_ = now.millis();
  BeginStep();
  absl::Status status = CopyLanes(std::move(lanes));
  // Don't wait once more for a cluster that doesn't answer.
  if (!absl::IsUnavailable(status)) status.Update(Save());
  return status;
}

// Only a leader reports its full disk to a client. If followers are full, commits just time out.
absl::Status RowCopy::MayRetry() const {
  RETURN_IF_ERROR(dependencies_.fence.CheckIsOwn());
  ASSIGN_OR_RETURN(const pd::v1::StatusResponse status,
                   dependencies_.calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest()));
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (store.stats().is_disk_full() && store.peers() > 0 && !store.is_silent()) {
      return FullStoreError(fmt::format("the disk of store {} is full", store.store().id()));
    }
  }
  return absl::OkStatus();
}

void RowCopy::BeginStep() const {
  const std::vector<Span>& spans = dependencies_.spans;
  uint64_t total_bytes = 0;
  uint64_t done_bytes = 0;
  for (size_t i = 0; i < spans.size(); ++i) {
    const KeyRange range{.start = spans[i].start,
                         .end = i + 1 < spans.size() ? spans[i + 1].start : ""};
    total_bytes += spans[i].size_bytes;
    if (dependencies_.state.written.Missing(range).empty()) done_bytes += spans[i].size_bytes;
  }
  dependencies_.calls.progress().BeginStep("writing to the cluster", total_bytes, done_bytes);
}

absl::Status RowCopy::CopyLanes(std::deque<KeyRange> lanes) {
  for (; !lanes.empty(); lanes.pop_front()) {
    ASSIGN_OR_RETURN(std::optional<std::string> next, CopyTurn(lanes.front()));
    if (next.has_value()) lanes.push_back({.start = *std::move(next), .end = lanes.front().end});
  }
  return writer_.Flush();
}

absl::StatusOr<std::optional<std::string>> RowCopy::CopyTurn(const KeyRange& lane) {
  KeyRange turn{.start = lane.start, .end = TurnEnd(lane)};
  std::string last_key = turn.start;
  uint64_t turn_bytes = 0;
  bool is_cut = false;
  const auto visit = [&](const Row& row) -> absl::StatusOr<bool> {
    if (IsUserRow(row.key)) return true;
    // An owner row belongs to the object before it. So no range may end between the two.
    const bool is_in_order = row.key >= last_key;
    if (is_in_order) {
      last_key = row.key;
      is_cut = turn_bytes >= kTurnBytesMax;
      if (is_cut) return false;
      if (!rows_.HasRoomFor(row) || unreported_bytes_ >= Batch::kBytesMax) {
        RETURN_IF_ERROR(Submit({.start = turn.start, .end = last_key}));
      }
    } else if (!owners_.HasRoomFor(row)) {
      RETURN_IF_ERROR(writer_.Submit(owners_));
    }
    turn_bytes += row.key.size() + row.value.size();
    unreported_bytes_ += row.key.size() + row.value.size();
    const bool has_expired = row.expiry_ms != 0 && row.expiry_ms <= now_ms_;
    if (!has_expired) (is_in_order ? rows_ : owners_).Put(row);
    return true;
  };
  RETURN_IF_ERROR(dependencies_.source.Scan(turn, visit));
  if (is_cut) turn.end = last_key;
  RETURN_IF_ERROR(Submit(turn));
  if (turn.end == lane.end) return std::nullopt;
  return std::move(turn.end);
}

// A turn also ends with its region. A commit across a boundary that the client doesn't know yet
// would take two phases.
std::string RowCopy::TurnEnd(const KeyRange& lane) const {
  std::string end = lane.end;
  const std::vector<std::string>& boundaries = dependencies_.plan.boundaries;
  const auto boundary = std::upper_bound(boundaries.begin(), boundaries.end(), lane.start);
  if (boundary != boundaries.end() && (end.empty() || *boundary < end)) end = *boundary;
  const std::vector<Span>& spans = dependencies_.spans;
  auto next =
      std::upper_bound(spans.begin(), spans.end(), lane.start,
                       [](const std::string& key, const Span& span) { return key < span.start; });
  for (uint64_t bytes = 0; next != spans.end(); ++next) {
    if (!end.empty() && next->start >= end) break;
    bytes += std::prev(next)->size_bytes;
    if (bytes >= kTurnBytes) return next->start;
  }
  return end;
}

absl::Status RowCopy::Submit(KeyRange range) {
  RETURN_IF_ERROR(writer_.Submit(rows_));
  RETURN_IF_ERROR(writer_.Submit(owners_));
  marks_.push_back({.batches = writer_.submitted(), .range = std::move(range)});
  if (since_save_.time() >= kSavePeriod) RETURN_IF_ERROR(Save());
  return dependencies_.calls.progress().Advance(std::exchange(unreported_bytes_, 0));
}

absl::Status RowCopy::Save() {
  for (; !marks_.empty() && marks_.front().batches <= writer_.committed(); marks_.pop_front()) {
    dependencies_.state.written.Add(std::move(marks_.front().range));
  }
  RETURN_IF_ERROR(dependencies_.fence.Save(dependencies_.state));
  since_save_.Restart();
  return absl::OkStatus();
}

}  // namespace nokv::backup
