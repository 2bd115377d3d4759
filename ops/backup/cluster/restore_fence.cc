#include "ops/backup/cluster/restore_fence.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <string>

namespace nokv::backup {
namespace {

constexpr absl::Duration kConfirmationTimeMax = absl::Seconds(60);
constexpr size_t kRestoreDescriptionBytesMax = 1024;

// Cuts between two characters, because protobuf refuses text that is not UTF-8.
std::string ShortDescription(const std::string& text) {
  size_t size = std::min(text.size(), kRestoreDescriptionBytesMax);
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;
  return text.substr(0, size);
}

pd::v1::SetRestoreRequest UpdateOf(uint64_t id, const RestoreState& state) {
  pd::v1::SetRestoreRequest request;
  request.mutable_update()->set_id(id);
  request.mutable_update()->set_progress(EncodeRestoreState(state));
  return request;
}

}  // namespace

absl::StatusOr<std::optional<pd::v1::Restore>> ReadRestore(const ClusterCalls& calls) {
  const absl::StatusOr<pd::v1::SetRestoreResponse> response =
      calls.Call(&pd::PdClient::SetRestore, pd::v1::SetRestoreRequest());
  if (absl::IsUnimplemented(response.status())) {
    return UnimplementedError(
        "PD runs an older version, which has no restore mode\n"
        "upgrade the cluster first: see docs/operate/upgrade.md");
  }
  RETURN_IF_ERROR(response.status());
  if (!response->has_restore()) return std::nullopt;
  return response->restore();
}

absl::StatusOr<RestoreState> RestoreFence::Close(const RestoreOptions& options,
                                                 const RestoreState& first) const {
  pd::v1::SetRestoreRequest request;
  request.set_starts_over(options.starts_over);
  pd::v1::Restore& restore = *request.mutable_begin();
  restore.set_id(id_);
  restore.set_source(options.source);
  restore.set_description(ShortDescription(options.description));
  restore.set_progress(EncodeRestoreState(first));
  ASSIGN_OR_RETURN(const pd::v1::SetRestoreResponse response,
                   calls_.Call(&pd::PdClient::SetRestore, request));
  return DecodeRestoreState(response.restore().progress());
}

absl::Status RestoreFence::CheckIsOwn() const {
  ASSIGN_OR_RETURN(const std::optional<pd::v1::Restore> restore, ReadRestore(calls_));
  if (restore.has_value() && restore->id() == id_) return absl::OkStatus();
  return FailedPreconditionError(
      "another command has taken this restore over, so this one has stopped\n"
      "`nokv status` shows whether the cluster is still in restore mode, and for what");
}

absl::Status RestoreFence::Save(const RestoreState& state) const {
  return Change(UpdateOf(id_, state));
}

absl::Status RestoreFence::BeginWriting(const RestoreState& state) const {
  pd::v1::SetRestoreRequest request = UpdateOf(id_, state);
  request.set_begins_writing(true);
  RETURN_IF_ERROR(Change(request));
  return AwaitStores();
}

absl::Status RestoreFence::Open() const {
  pd::v1::SetRestoreRequest request;
  request.set_end_id(id_);
  return Change(request);
}

absl::Status RestoreFence::AwaitOpenStores() const {
  while (true) {
    RETURN_IF_ERROR(AwaitStores());
    ASSIGN_OR_RETURN(const std::optional<pd::v1::Restore> restore, ReadRestore(calls_));
    if (!restore.has_value() || restore->id() != id_) return absl::OkStatus();
    RETURN_IF_ERROR(Open());
    RETURN_IF_ERROR(calls_.Pause());
  }
}

absl::Status RestoreFence::AwaitStores() const {
  const Stopwatch waiting(calls_.access().clock);
  while (true) {
    ASSIGN_OR_RETURN(const pd::v1::SetRestoreResponse response,
                     calls_.Call(&pd::PdClient::SetRestore, pd::v1::SetRestoreRequest()));
    if (response.unconfirmed_store_ids().empty()) return absl::OkStatus();
    if (waiting.time() >= kConfirmationTimeMax) {
      return UnavailableError(
          "these stores have not confirmed that the cluster is {}: {}\n"
          "start them; `nokv status` shows what is wrong",
          response.has_restore() ? "closed" : "open",
          fmt::join(response.unconfirmed_store_ids(), ", "));
    }
    RETURN_IF_ERROR(calls_.Pause());
  }
}

absl::Status RestoreFence::Change(const pd::v1::SetRestoreRequest& request) const {
  absl::Status status = calls_.Call(&pd::PdClient::SetRestore, request).status();
  if (absl::IsFailedPrecondition(status)) RETURN_IF_ERROR(CheckIsOwn());
  return status;
}

}  // namespace nokv::backup
