#include "gateway/cluster/region_watch.h"

#include "engine/base/call_results.h"
#include "engine/base/retry.h"
#include "gateway/backend/key_encoding.h"
#include "pd/client/pd_client.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr absl::Duration kPdTimeout = absl::Seconds(1);
constexpr absl::Duration kRegionTimeout = absl::Seconds(2);  // Longer than an election.
constexpr absl::Duration kProbeTimeout = absl::Milliseconds(100);
constexpr size_t kProbesMax = 8;
constexpr absl::Duration kPauseMin = absl::Microseconds(100);
constexpr absl::Duration kPauseMax = absl::Milliseconds(10);

}  // namespace

// Makes calls and waits for their answers, but only until the process stops.
class RegionWatch::Calls {
 public:
  Calls(pd::PdClient& driver, Clock& clock, const std::function<bool()>& is_stopping)
      : pd_(driver), clock_(clock), is_stopping_(is_stopping) {}

  // Calls `send` with the callback for the answer.
  template <typename T, typename Send>
  absl::StatusOr<T> Await(const Send& send) {
    const CallResults<absl::StatusOr<T>> answer;
    send(answer.callback());
    for (Retry retry(clock_, {.pause = kPauseMin, .pause_max = kPauseMax});; retry.Pause()) {
      if (auto arrived = answer.Take(); !arrived.empty()) return std::move(arrived.front());
      if (is_stopping_()) return absl::CancelledError("the process is stopping");
    }
  }

  // Returns the first page of the routes of the range.
  absl::StatusOr<pd::v1::ScanRegionsResponse> Routes(uint64_t cluster_id,
                                                     const client::KeyRange& range) {
    pd::v1::ScanRegionsRequest request;
    request.set_cluster_id(cluster_id);
    request.set_start_key(range.start);
    request.set_end_key(range.end);
    return Await<pd::v1::ScanRegionsResponse>(
        [&](auto done) { pd_.ScanRegions(request, std::move(done)); });
  }

 private:
  pd::PdClient& pd_;
  Clock& clock_;
  const std::function<bool()>& is_stopping_;
};

ClusterState RegionWatch::Look(const std::function<bool()>& is_stopping) {
  Calls calls(pd_, clock_, is_stopping);
  const auto get_timestamp = [this](auto done) {
    client_.GetTimestamp(kPdTimeout, std::move(done));
  };
  std::set<uint64_t> lost;
  is_closed_ = false;
  absl::Status status = calls.Await<mvcc::Timestamp>(get_timestamp).status();
  if (status.ok() && !was_well_) status = CheckStart(calls, lost);
  if (status.ok()) status = CheckLeaders(calls, lost);
  if (absl::IsNotFound(status)) return {.lacks_regions = true};
  if (!status.ok()) return {.has_pd = false};
  if (!lost.empty()) Probe(calls, lost);
  was_well_ |= lost.empty() && !is_closed_;
  return {.lost_regions = std::vector<uint64_t>(lost.begin(), lost.end()),
          .is_closed = is_closed_,
          .unreachable = unreachable_};
}

absl::Status RegionWatch::CheckStart(Calls& calls, std::set<uint64_t>& lost) {
  const client::KeyRange keys{
      .start = backend::SpaceStart(backend::kObjectSpace, 0),
      .end = backend::SpaceEnd(backend::kObjectSpace, backend::kDatabases - 1)};
  pd::v1::GetRegionByKeyRequest request;
  request.set_key(keys.start);
  const auto get_route = [&](auto done) { pd_.GetRegionByKey(request, std::move(done)); };
  ASSIGN_OR_RETURN(const pd::v1::GetRegionByKeyResponse first,
                   calls.Await<pd::v1::GetRegionByKeyResponse>(get_route));
  cluster_id_ = first.cluster_id();
  ASSIGN_OR_RETURN(const pd::v1::ScanRegionsResponse page, calls.Routes(cluster_id_, keys));
  std::string next = keys.start;
  bool has_gap = !first.has_route();
  for (const pd::v1::Route& route : page.routes()) {
    has_gap |= route.region().start_key() > next;
    next = route.region().end_key();
    if (route.leader_peer_id() == 0) lost.insert(route.region().id());
  }
  // A page may end early. Then the next key has a region.
  if (!has_gap && !next.empty() && next < keys.end) {
    request.set_key(next);
    ASSIGN_OR_RETURN(const pd::v1::GetRegionByKeyResponse after,
                     calls.Await<pd::v1::GetRegionByKeyResponse>(get_route));
    has_gap = !after.has_route();
  }
  if (has_gap) return NotFoundError("the stores have not reported all regions yet");
  const auto read = [&](auto done) {
    client_.Get({.key = keys.start, .timeout = kRegionTimeout}, std::move(done));
  };
  const absl::Status status = calls.Await<std::optional<client::Value>>(read).status();
  is_closed_ |= client::IsBeingRestored(status);
  if (!status.ok() && !is_closed_) lost.insert(first.route().region().id());
  return absl::OkStatus();
}

// After a failed read, transactions wait for the region before they hold keys of other regions.
// Each call looks at one page of routes, and the next call continues.
void RegionWatch::Probe(Calls& calls, const std::set<uint64_t>& lost) {
  const std::string start =
      std::max(std::exchange(probed_end_, {}), backend::SpaceStart(backend::kObjectSpace, 0));
  const absl::StatusOr<pd::v1::ScanRegionsResponse> page =
      calls.Routes(cluster_id_, {.start = start});
  if (!page.ok()) return;
  size_t probes = 0;
  for (const pd::v1::Route& route : page->routes()) {
    probed_end_ = route.region().end_key();
    if (!lost.contains(route.region().id())) continue;
    const auto read = [&](auto done) {
      client_.Get({.key = std::max(route.region().start_key(), start), .timeout = kProbeTimeout},
                  std::move(done));
    };
    calls.Await<std::optional<client::Value>>(read).IgnoreError();
    if (++probes == kProbesMax) return;
  }
}

absl::Status RegionWatch::CheckLeaders(Calls& calls, std::set<uint64_t>& lost) {
  pd::v1::StatusRequest request;
  request.set_cluster_id(cluster_id_);
  const absl::StatusOr<pd::v1::StatusResponse> status = calls.Await<pd::v1::StatusResponse>(
      [&](auto done) { pd_.GetStatus(request, std::move(done)); });
  if (absl::IsUnimplemented(status.status())) return absl::OkStatus();  // An older PD.
  RETURN_IF_ERROR(status.status());
  is_closed_ |= status->has_restore();
  if (reach_ != nullptr) unreachable_ = reach_->Review(cluster_id_, *status);
  if (status->without_leader().empty()) return absl::OkStatus();
  for (const pd::v1::RegionWithoutLeader& region : status->without_leader()) {
    lost.insert(region.region_id());
  }
  // The gateway uses no keys before the system's. PD's list has no keys, so look up the first
  // page of these regions. Any further ones count as the gateway's.
  const std::string system_start(1, backend::kSystemByte);
  ASSIGN_OR_RETURN(const pd::v1::ScanRegionsResponse page,
                   calls.Routes(cluster_id_, {.end = system_start}));
  for (const pd::v1::Route& route : page.routes()) {
    const std::string& end = route.region().end_key();
    if (!end.empty() && end <= system_start) lost.erase(route.region().id());
  }
  return absl::OkStatus();
}

}  // namespace nokv::cluster
