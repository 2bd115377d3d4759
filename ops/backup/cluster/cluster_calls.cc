#include "ops/backup/cluster/cluster_calls.h"

#include "percolator/client/cause.h"

#include <string_view>

namespace nokv::backup {

bool IsPassing(const absl::Status& failure) {
  if (absl::IsResourceExhausted(failure)) {
    return client::CauseOf(failure) == client::Cause::kKeyTooHot;
  }
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) ||
         absl::IsAborted(failure) || client::IsUndetermined(failure);
}

absl::Status LastingFailure(const absl::Status& failure, absl::Duration time) {
  return UnavailableError(
      "the cluster has not answered for {} s: {}\n"
      "`nokv status` shows whether it runs and what is wrong; then run this command again",
      absl::ToInt64Seconds(time), StdView(failure.message()));
}

absl::Status ClusterCalls::Pause() const {
  access_.clock.SleepFor(kPauseBetweenAttempts);
  return progress_.Advance(0);
}

absl::StatusOr<uint64_t> ClusterCalls::GetClusterId() const {
  const absl::StatusOr<pd::v1::GetRegionByKeyResponse> response =
      Call(&pd::PdClient::GetRegionByKey, pd::v1::GetRegionByKeyRequest(), kBriefTroubleTimeMax);
  if (response.ok()) return response->cluster_id();
  const absl::Status& failure = response.status();
  if (absl::IsUnimplemented(failure)) {
    return UnavailableError(
        "no PD can be reached: the server at this address is not a PD; it may be a store\n"
        "correct the address (--pd-addr)");
  }
  if (!absl::IsUnavailable(failure)) return failure;
  const std::string_view message = StdView(failure.message());
  return UnavailableError("no PD can be reached: {}\nstart PD, or correct its address (--pd-addr)",
                          message.substr(0, message.find('\n')));
}

absl::StatusOr<mvcc::Timestamp> ClusterCalls::GetTimestamp() const {
  return Repeat<mvcc::Timestamp>(
      [this](auto done) { access_.client.GetTimestamp(client::kDefaultTimeout, std::move(done)); },
      kTroubleTimeMax);
}

absl::StatusOr<std::vector<pd::v1::Route>> ClusterCalls::ListRoutes() const {
  std::vector<pd::v1::Route> routes;
  pd::v1::ScanRegionsRequest request;
  do {
    ASSIGN_OR_RETURN(pd::v1::ScanRegionsResponse page, Call(&pd::PdClient::ScanRegions, request));
    request.clear_start_key();
    for (pd::v1::Route& route : *page.mutable_routes()) {
      // After a merge, the new region replaces those whose keys it has.
      while (!routes.empty() && routes.back().region().start_key() >= route.region().start_key()) {
        routes.pop_back();
      }
      request.set_start_key(route.region().end_key());
      routes.push_back(std::move(route));
    }
  } while (!request.start_key().empty());
  return routes;
}

}  // namespace nokv::backup
