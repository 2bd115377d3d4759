#include "cmd/directory_owner.h"

#include "pd/storage/records.h"

#include <memory>
#include <optional>

namespace nokv {
namespace {

bool IsPlacementDrivers(DB& db) {
  const absl::StatusOr<std::optional<std::string>> value = db.Get(pd::kClusterKey);
  // This includes a value that was written by a newer version of PD.
  return value.ok() && value->has_value() &&
         !absl::IsDataLoss(pd::DecodeClusterId(**value).status());
}

}  // namespace

bool BelongsToCluster(DB& db) { return !db.groups().List().empty() || IsPlacementDrivers(db); }

absl::Status CheckIsNoClusters(Options options) {
  options.create_if_missing = false;
  options.read_only = true;
  options.background_work = false;
  const absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options);
  if (!db.ok()) return absl::OkStatus();
  if (!(*db)->groups().List().empty()) {
    return FailedPreconditionError(
        "{} belongs to a store of a cluster: a change here would reach only one replica",
        options.directory);
  }
  if (IsPlacementDrivers(**db)) {
    return FailedPreconditionError(
        "{} belongs to the placement driver (PD) of a cluster: a change here would contradict the "
        "stores",
        options.directory);
  }
  return absl::OkStatus();
}

}  // namespace nokv
