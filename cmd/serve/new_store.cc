#include "cmd/serve/new_store.h"

#include "raftstore/store/storage/joining.h"

namespace nokv::serve {
namespace {

absl::StatusOr<uint64_t> LearnClusterId(const PatientPd& driver) {
  pd::v1::GetRegionByKeyRequest request;
  request.set_key("0");  // Any key will do, because each answer contains the cluster ID.
  const absl::StatusOr<pd::v1::GetRegionByKeyResponse> answer =
      CallPatiently(driver, &pd::PdClient::GetRegionByKey, request, "which cluster this is");
  if (answer.ok()) return answer->cluster_id();
  if (!IsFinalRefusal(answer.status())) return answer.status();
  return FailedPreconditionError(
      "{} does not name its cluster: {}\ncheck that this is PD's address", driver.address,
      StdView(answer.status().message()));
}

absl::Status ExplainJoinFailure(const PatientPd& driver, const absl::Status& status) {
  if (absl::IsUnimplemented(status)) {
    return FailedPreconditionError(
        "{} does not give out store IDs: it is an older PD, or another program\ncheck --pd-addr, "
        "and upgrade PD or choose an unused ID with --store-id",
        driver.address);
  }
  if (!IsFinalRefusal(status)) return status;
  return FailedPreconditionError(
      "PD at {} does not let this store join: {}\n`nokv store list` shows the stores of its "
      "cluster "
      "with their addresses",
      driver.address, StdView(status.message()));
}

}  // namespace

absl::Status LearnIds(const PatientPd& driver, DB& db, Random& random,
                      store::StoreOptions& options) {
  if (options.store_id != 0) {
    ASSIGN_OR_RETURN(options.cluster_id, LearnClusterId(driver));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(store::Joining joining, store::BeginJoining(db, random));
  if (joining.store_id == 0) {
    pd::v1::JoinStoreRequest request;
    request.set_cluster_id(joining.cluster_id);
    request.set_identity(joining.identity);
    request.set_address(options.address);
    const absl::StatusOr<pd::v1::JoinStoreResponse> answer =
        CallPatiently(driver, &pd::PdClient::JoinStore, request, "the ID of this store");
    if (!answer.ok()) return ExplainJoinFailure(driver, answer.status());
    joining.cluster_id = answer->cluster_id();
    joining.store_id = answer->store_id();
    RETURN_IF_ERROR(store::FinishJoining(db, joining));
  }
  options.cluster_id = joining.cluster_id;
  options.store_id = joining.store_id;
  return absl::OkStatus();
}

}  // namespace nokv::serve
