#include "raftstore/store/repair/row_patch.h"

#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kPatchNanosMax = 5'000'000'000;
// A follower refuses until it has learned of the last commit, which may take a heartbeat.
constexpr uint64_t kOpeningNanosMax = 600'000'000;
constexpr uint64_t kOpenAgainNanos = 50'000'000;
// Limits the noted keys, and also their rows.
constexpr uint64_t kChangedBytesMax = 16 << 20;
constexpr uint64_t kChangedKeyOverheadBytes = 256;

absl::Status TooManyChanges() { return UnavailableError("too many rows have changed meanwhile"); }

}  // namespace

RowPatch::RowPatch(const StoreParts& parts, const Peer& peer, Request request)
    : parts_(parts),
      shared_(parts.shared),
      peer_(peer),
      request_(std::move(request)),
      region_(peer.region()),
      applied_(peer.raft().applied()),
      begun_nanos_(shared_.now_nanos) {}

void RowPatch::NoteChanges(std::span<const command::ChangeView> changes) {
  for (const command::ChangeView& change : changes) {
    if (change.family != request_.family || changed_bytes_ > kChangedBytesMax) continue;
    if (change.key < request_.start || change.key >= request_.end) continue;
    if (!changed_.emplace(change.key).second) continue;
    changed_bytes_ += change.key.size() + kChangedKeyOverheadBytes;
  }
}

absl::StatusOr<std::optional<std::string>> RowPatch::Continue() {
  if (call_ != nullptr && call_->has_value()) {
    RETURN_IF_ERROR(Take(std::move(**std::exchange(call_, nullptr))));
  }
  if (peer_.is_frozen() || peer_.region().epoch != region_.epoch) {
    return UnavailableError("the region has changed meanwhile");
  }
  if (changed_bytes_ > kChangedBytesMax) return TooManyChanges();
  if (rows_.has_value() && peer_.raft().applied() >= opened_->index()) {
    const std::string& end = rows_->end_key().empty() ? request_.end : rows_->end_key();
    RETURN_IF_ERROR(Write(end));
    return std::optional(end);
  }
  if (shared_.now_nanos - begun_nanos_ > kPatchNanosMax) {
    return UnavailableError("{}", rows_.has_value() ? "it is too far ahead" : "it doesn't answer");
  }
  if (call_ == nullptr && !opened_.has_value() && shared_.now_nanos >= open_due_nanos_) {
    raft::v1::CopyRequest request;
    request.mutable_open()->set_index_min(applied_);
    Send(std::move(request));
  }
  return std::optional<std::string>();
}

void RowPatch::Close() {
  if (!opened_.has_value()) return;
  raft::v1::CopyRequest request;
  request.mutable_close()->set_copy_id(opened_->copy_id());
  Send(std::move(request));
}

void RowPatch::Send(raft::v1::CopyRequest request) {
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_region_id(region_.id);
  request.set_store_id(shared_.ident.store_id);
  call_ = std::make_shared<std::optional<Response>>();
  parts_.dependencies.ask_for_copy(
      request_.source, std::move(request),
      [mailbox = parts_.mailbox, call = call_](Response reply) {
        mailbox->Post([call, reply = std::move(reply)]() mutable { *call = std::move(reply); });
      });
}

absl::Status RowPatch::Take(Response response) {
  RETURN_IF_ERROR(response.status());
  if (response->has_refusal()) {
    if (opened_.has_value() || shared_.now_nanos - begun_nanos_ > kOpeningNanosMax) {
      return UnavailableError("{}", response->refusal().message());
    }
    open_due_nanos_ = shared_.now_nanos + kOpenAgainNanos;
    return absl::OkStatus();
  }
  if (opened_.has_value()) {
    const std::string& end = response->rows().end_key();
    const bool is_within = end.empty() || (end > request_.start && end < request_.end);
    if (!response->has_rows() || !is_within) return InternalError("its answer is malformed");
    rows_ = std::move(*response->mutable_rows());
    return absl::OkStatus();
  }
  opened_ = response->opened();
  ASSIGN_OR_RETURN(const RegionMeta there, DecodeRegionMeta(opened_->region()));
  if (static_cast<const Region&>(there) != region_ || opened_->index() < applied_) {
    return UnavailableError("it has another state of the region");
  }
  raft::v1::CopyRequest request;
  raft::v1::ReadRows& read = *request.mutable_read();
  read.set_copy_id(opened_->copy_id());
  read.set_family(static_cast<uint32_t>(request_.family));
  read.set_start_key(request_.start);
  read.set_end_key(request_.end);
  read.set_bytes_max(request_.bytes_max);
  Send(std::move(request));
  return absl::OkStatus();
}

absl::Status RowPatch::Write(const std::string& end) {
  const RowRange range{
      .family = parts_.families.Of(request_.family), .start = request_.start, .end = end};
  ASSIGN_OR_RETURN(WriteBatch batch, Replacement(range, rows_->rows()));
  RETURN_IF_ERROR(AddChangedRows(range, batch));
  RETURN_IF_ERROR(shared_.db.Write(batch, {.never_wait = true}));
  shared_.statistics.copied_in_bytes += rows_->rows().size();
  return absl::OkStatus();
}

// These rows were just written, so they are in memory, and hide the damaged versions.
absl::Status RowPatch::AddChangedRows(const RowRange& range, WriteBatch& batch) const {
  const uint64_t bytes_max = batch.size_bytes() + kChangedBytesMax;
  std::string value;
  for (const std::string& key : changed_) {
    if (key >= range.end) break;
    if (batch.size_bytes() > bytes_max) return TooManyChanges();
    ASSIGN_OR_RETURN(const bool is_there,
                     shared_.db.Get({.column_family = range.family}, key, &value));
    is_there ? batch.Set(key, value, range.family) : batch.Delete(key, range.family);
  }
  return absl::OkStatus();
}

}  // namespace nokv::store
