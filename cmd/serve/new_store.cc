#include "cmd/serve/new_store.h"

#include "engine/base/retry.h"
#include "raftstore/store/storage/joining.h"

namespace nokv::serve {
namespace {

// PD refuses the address of a store until that has been silent for 3 s.
constexpr RetryLimits kJoinRetries{.pause = absl::Milliseconds(250), .retries_max = 23};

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

// PD would refuse the store's first heartbeat. But by then the directory would have the ID and the
// regions of the topology, and could not be used with a new ID.
absl::Status CheckIdIsUnused(const PatientPd& driver, const store::StoreOptions& options) {
  pd::v1::StatusRequest request;
  request.set_cluster_id(options.cluster_id);
  const absl::StatusOr<pd::v1::StatusResponse> status =
      CallPatiently(driver, &pd::PdClient::GetStatus, request, "which stores it knows");
  if (!status.ok()) return IsFinalRefusal(status.status()) ? absl::OkStatus() : status.status();
  for (const pd::v1::StoreStatus& known : status->stores()) {
    if (known.store().id() != options.store_id || known.store().address().empty()) continue;
    return FailedPreconditionError(
        "PD does not admit store {} with an empty directory, because it knows the store with "
        "another one, at {}\ncheck that the volume is mounted. A store that lost its directory "
        "needs a new ID: choose a higher one for --store-id and for `stores` in the topology file, "
        "and leave `regions` as it is",
        options.store_id, known.store().address());
  }
  return absl::OkStatus();
}

absl::StatusOr<pd::v1::JoinStoreResponse> AskToJoin(const PatientPd& driver,
                                                    const pd::v1::JoinStoreRequest& request) {
  Retry retry(driver.clock, kJoinRetries);
  while (true) {
    absl::StatusOr<pd::v1::JoinStoreResponse> answer =
        CallPatiently(driver, &pd::PdClient::JoinStore, request, "the ID of this store");
    if (!absl::IsFailedPrecondition(answer.status()) || !retry.Pause()) return answer;
  }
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
    return CheckIdIsUnused(driver, options);
  }
  ASSIGN_OR_RETURN(store::Joining joining, store::BeginJoining(db, random));
  if (joining.store_id == 0) {
    pd::v1::JoinStoreRequest request;
    request.set_cluster_id(joining.cluster_id);
    request.set_identity(joining.identity);
    request.set_address(options.address);
    const absl::StatusOr<pd::v1::JoinStoreResponse> answer = AskToJoin(driver, request);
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
