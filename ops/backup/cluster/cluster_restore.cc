#include "ops/backup/cluster/cluster_restore.h"

#include "gateway/backend/key_encoding.h"
#include "lib/region/restore_stage.h"
#include "ops/backup/cluster/batch_writer.h"
#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/cluster_users.h"
#include "ops/backup/cluster/page_scan.h"
#include "ops/backup/cluster/region_plan.h"
#include "ops/backup/cluster/restore_fence.h"
#include "ops/backup/cluster/restore_regions.h"
#include "ops/backup/cluster/restore_state.h"
#include "ops/backup/cluster/row_copy.h"
#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

// The restore waits for a PD whose time is at most this far behind the data.
constexpr uint64_t kClockWaitMsMax = 60'000;

// Without an object, records, owner rows and due hashes only wait for a gateway's sweep.
bool IsLeftOfCollection(std::string_view key) {
  if (key.size() < 2 || key[0] != backend::kSystemByte) return false;
  return key[1] == backend::kOwnerSpace || key[1] == backend::kDueHashSpace ||
         (key[1] == backend::kObjectSpace && backend::IsRecordKey(key));
}

absl::Status HasDataError(std::string_view key) {
  const std::optional<backend::DecodedKey> object = backend::DecodeObjectKey(key);
  std::string example = fmt::format("the key {}", mvcc::ShowKey(key));
  if (object.has_value() && object->database == backend::kSystemDatabase) {
    example = "Redis functions";
  } else if (object.has_value()) {
    example = fmt::format("the Redis key {} in database {}", mvcc::ShowKey(object->key),
                          object->database);
  }
  return AlreadyExistsError(
      "the cluster is not empty: it has {}\n"
      "use a new cluster, or delete its data first (for Redis data: FLUSHALL and FUNCTION FLUSH)",
      example);
}

absl::Status CheckIsEmpty(const ClusterCalls& calls, const RetryCheck& may_retry) {
  return ScanPages(calls, {.is_keys_only = true, .may_retry = may_retry},
                   [&](const Row& row) -> absl::StatusOr<bool> {
                     if (!IsLeftOfCollection(row.key)) return HasDataError(row.key);
                     return true;
                   });
}

absl::Status UnfinishedRestoreError(const pd::v1::Restore& restore) {
  if (restore.source() == kLostRestoreSource) {
    return FailedPreconditionError(
        "the cluster has an unfinished restore or import, and PD has lost its progress\n"
        "add --start-over to delete what it has written, and to begin again");
  }
  return FailedPreconditionError(
      "the cluster has an unfinished restore of {}\n"
      "run the command of that restore again to finish it, or add --start-over to delete what it "
      "has written",
      restore.description());
}

// Refuses a PD that would give out the IDs of restored collections again.
absl::Status CheckPdTime(const ClusterCalls& calls, mvcc::Timestamp data) {
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, calls.GetTimestamp());
  if (data.millis() <= now.millis() + kClockWaitMsMax) return absl::OkStatus();
  return FailedPreconditionError(
      "PD's time is {} s behind that of the data\n"
      "correct the clock of PD's host, or restart PD with --ts-start {}",
      (data.millis() - now.millis()) / 1000, data.bits() + 1);
}

absl::Status AwaitPdTime(const ClusterCalls& calls, mvcc::Timestamp data) {
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(const mvcc::Timestamp now, calls.GetTimestamp());
    if (now > data) return absl::OkStatus();
    if (is_first) calls.progress().BeginStep("waiting until PD's time is past that of the data", 0);
    RETURN_IF_ERROR(CheckPdTime(calls, data));
    RETURN_IF_ERROR(calls.Pause());
  }
}

// Returns the unfinished restore that this one continues or replaces, if there is one.
absl::StatusOr<std::optional<pd::v1::Restore>> CheckTarget(const ClusterAccess& access,
                                                           const RestoreOptions& options,
                                                           Progress& progress) {
  const ClusterCalls calls(
      {.client = access.ordinary_client != nullptr ? *access.ordinary_client : access.client,
       .pd = access.pd,
       .executor = access.executor,
       .clock = access.clock},
      progress);
  RETURN_IF_ERROR(CheckIsAdministrator(calls, "a restore or an import"));
  ASSIGN_OR_RETURN(std::optional<pd::v1::Restore> unfinished, ReadRestore(calls));
  if (!unfinished.has_value()) {
    RETURN_IF_ERROR(CheckIsEmpty(calls, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const std::optional<pd::v1::Restore> begun, ReadRestore(calls));
      return begun.has_value() ? UnfinishedRestoreError(*begun) : absl::OkStatus();
    }));
  } else if (!options.starts_over) {
    if (unfinished->source() != options.source) return UnfinishedRestoreError(*unfinished);
    RETURN_IF_ERROR(DecodeRestoreState(unfinished->progress()).status());
  }
  return unfinished;
}

// The state with which a restore replaces an unfinished one. It inherits the pinned boundaries.
RestoreState StateAfter(const pd::v1::Restore& replaced) {
  RestoreState state = DecodeRestoreState(replaced.progress())
                           .value_or(RestoreState{.phase = RestorePhase::kErasing});
  if (state.phase == RestorePhase::kCopying) state.phase = RestorePhase::kErasing;
  state.written = {};
  return state;
}

class FencedRestore final : public ClusterRestore {
 public:
  FencedRestore(const ClusterAccess& access, uint64_t id)
      : access_{.client = access.client,
                .pd = access.pd,
                .executor = access.executor,
                .clock = access.clock},
        id_(id) {}

  // Closes the cluster, and brings it to the phase kCopying.
  absl::Status Prepare(const RestoreOptions& options, const RestoreState& first,
                       Progress& progress) {
    const ClusterCalls calls(access_, progress);
    const RestoreFence fence(calls, id_);
    progress.BeginStep("closing the cluster", 0);
    ASSIGN_OR_RETURN(state_, fence.Close(options, first));
    is_continued_ = state_.phase == RestorePhase::kCopying;
    absl::Status status = fence.AwaitStores();
    if (state_.phase == RestorePhase::kChecking) {
      // A client may have written between the first check and the closing.
      if (status.ok()) status = CheckIsEmpty(calls, [&] { return fence.CheckIsOwn(); });
      if (!status.ok()) fence.Open().IgnoreError();  // If this fails, the next run checks again.
    }
    RETURN_IF_ERROR(status);
    if (!is_continued_) state_.phase = RestorePhase::kErasing;
    RETURN_IF_ERROR(fence.BeginWriting(state_));
    if (is_continued_) return absl::OkStatus();
    progress.BeginStep("deleting old data", 0);
    RETURN_IF_ERROR(Erase(calls, {}));
    state_.phase = RestorePhase::kCopying;
    return fence.Save(state_);
  }

  bool is_continued() const override { return is_continued_; }

  absl::Status Copy(RowSource& source, Progress& progress) override {
    const ClusterCalls calls(access_, progress);
    // Users come first. If authentication locks the caller out, it learns this before the long
    // part.
    ASSIGN_OR_RETURN(users_, RestoreUsers(calls, source));
    if (state_.written.Missing({}).empty()) return absl::OkStatus();
    const RestoreFence fence(calls, id_);
    ASSIGN_OR_RETURN(const std::vector<Span> spans, source.Spans());
    ASSIGN_OR_RETURN(const ClusterShape shape, ReadClusterShape(calls));
    const RegionPlan plan = PlanRegions(spans, shape);
    planned_boundaries_ = plan.boundaries;
    // The run that wrote the first rows has created the regions.
    if (state_.written.ends().empty()) RETURN_IF_ERROR(CreateRegions(calls, fence, plan, state_));
    RowCopy copy({.calls = calls,
                  .fence = fence,
                  .source = source,
                  .spans = spans,
                  .plan = plan,
                  .state = state_},
                 shape.stores);
    return copy.Run();
  }

  RestoredUsers restored_users() const override { return users_; }

  absl::Status Write(std::span<const RowChange> changes) override {
    const ClusterCalls calls(access_, NoProgress());
    BatchWriter writer(calls, [&] { return RestoreFence(calls, id_).CheckIsOwn(); });
    // In the order of keys, each batch touches few regions.
    std::vector<const RowChange*> sorted;
    sorted.reserve(changes.size());
    for (const RowChange& change : changes) sorted.push_back(&change);
    std::sort(sorted.begin(), sorted.end(),
              [](const RowChange* a, const RowChange* b) { return a->key < b->key; });
    Batch batch;
    for (const RowChange* const change : sorted) {
      Row row{.key = change->key, .value = {}, .expiry_ms = change->expiry_ms};
      if (change->value.has_value()) row.value = *change->value;
      if (!batch.HasRoomFor(row)) RETURN_IF_ERROR(writer.Submit(batch));
      change->value.has_value() ? batch.Put(row) : batch.Delete(row.key);
    }
    RETURN_IF_ERROR(writer.Submit(batch));
    return writer.Flush();
  }

  absl::Status DeleteRange(const KeyRange& range) override {
    return Erase(ClusterCalls(access_, NoProgress()), range);
  }

  absl::Status Finish(Progress& progress) override {
    const ClusterCalls calls(access_, progress);
    const RestoreFence fence(calls, id_);
    progress.BeginStep("opening the cluster", 0);
    if (!is_opening_) {
      RETURN_IF_ERROR(fence.CheckIsOwn());
      RETURN_IF_ERROR(ReleaseBoundaries(calls, state_, planned_boundaries_));
      is_opening_ = true;
    }
    RETURN_IF_ERROR(fence.Open());
    // The restore is complete now, and a second run would be refused. So this is no failure.
    const absl::Status confirmed = fence.AwaitOpenStores();
    if (!confirmed.ok() && !absl::IsCancelled(confirmed))
      progress.Say(StdView(confirmed.message()));
    return absl::OkStatus();
  }

 private:
  absl::Status Erase(const ClusterCalls& calls, const KeyRange& range) const {
    const RetryCheck is_own = [&] { return RestoreFence(calls, id_).CheckIsOwn(); };
    BatchWriter writer(calls, is_own);
    Batch batch;
    const auto erase = [&](const Row& row) -> absl::StatusOr<bool> {
      if (!batch.HasRoomFor(row)) {
        RETURN_IF_ERROR(writer.Submit(batch));
        RETURN_IF_ERROR(calls.progress().Advance(0));
      }
      batch.Delete(row.key);
      return true;
    };
    RETURN_IF_ERROR(
        ScanPages(calls, {.range = range, .is_keys_only = true, .may_retry = is_own}, erase));
    RETURN_IF_ERROR(writer.Submit(batch));
    return writer.Flush();
  }

  const ClusterAccess access_;
  const uint64_t id_;
  RestoreState state_;
  RestoredUsers users_;
  std::vector<std::string> planned_boundaries_;
  bool is_continued_ = false;
  bool is_opening_ = false;
};

}  // namespace

absl::Status ClusterRestore::Check(const ClusterAccess& access, const RestoreOptions& options) {
  const ClusterCalls calls(access, NoProgress());
  RETURN_IF_ERROR(calls.GetClusterId().status());
  RETURN_IF_ERROR(CheckPdTime(calls, mvcc::Timestamp(options.timestamp)));
  return CheckTarget(access, options, NoProgress()).status();
}

absl::StatusOr<std::unique_ptr<ClusterRestore>> ClusterRestore::Begin(const ClusterAccess& access,
                                                                      const RestoreOptions& options,
                                                                      Progress& progress) {
  const ClusterCalls calls(access, progress);
  RETURN_IF_ERROR(calls.GetClusterId().status());
  // Wait first, so that no other restore ends between the check and the closing.
  RETURN_IF_ERROR(AwaitPdTime(calls, mvcc::Timestamp(options.timestamp)));
  progress.BeginStep("checking the cluster", 0);
  ASSIGN_OR_RETURN(std::optional<pd::v1::Restore> unfinished,
                   CheckTarget(access, options, progress));
  if (unfinished.has_value()) {
    // The stores may know that this restore has ended, or is further than PD's record says.
    RETURN_IF_ERROR(RestoreFence(calls, options.id).AwaitStores());
    ASSIGN_OR_RETURN(unfinished, CheckTarget(access, options, progress));
  }
  // Only a restore that was seen above may be replaced.
  RestoreOptions closing = options;
  closing.starts_over = options.starts_over && unfinished.has_value();
  const RestoreState first = closing.starts_over ? StateAfter(*unfinished) : RestoreState();
  auto restore = std::make_unique<FencedRestore>(access, options.id);
  RETURN_IF_ERROR(restore->Prepare(closing, first, progress));
  return restore;
}

}  // namespace nokv::backup
