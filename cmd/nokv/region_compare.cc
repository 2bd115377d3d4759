// `nokv region compare`: compares the replicas of regions in a running cluster.
//
// PD tells which store leads the region. That store compares the replicas. This program repeats its
// request to the store until there is a result.
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_routes.h"
#include "cmd/nokv/region_text.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/connect.h"
#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/copy_message.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <grpc/support/time.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

using pd::v1::Route;

constexpr absl::Duration kAskPause = absl::Milliseconds(200);
constexpr absl::Duration kStoreTimeMax = absl::Seconds(5);  // Timeout of one request to a store.
// Maximum time to wait until comparisons begin, for all regions together. After that, each further
// region still gets kBeginTimeMin.
constexpr absl::Duration kBeginTimeMax = absl::Seconds(45);
constexpr absl::Duration kBeginTimeMin = absl::Seconds(1);

struct CompareFlags : PdFlags {
  std::optional<uint64_t> region = {};
};

class Comparer {
 public:
  Comparer(PdCaller& pd, uint64_t cluster_id) : pd_(pd), cluster_id_(cluster_id) {}

  // Returns an error only if PD doesn't answer or doesn't know the region, or if the caller is
  // refused. `start_key` is as in FindRoute().
  absl::StatusOr<raft::v1::ComparisonResult> Compare(uint64_t region, std::string start_key);

 private:
  absl::StatusOr<raft::v1::Comparison> Ask(const Route& route, uint64_t index_min);

  PdCaller& pd_;
  const uint64_t cluster_id_;
  absl::Duration begin_time_ = kBeginTimeMax;                       // Wait time that is left.
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;  // By address.
};

absl::StatusOr<raft::v1::Comparison> Comparer::Ask(const Route& route, uint64_t index_min) {
  const uint64_t leader = LeaderStore(route);
  std::string address;
  for (const meta::v1::Store& store : route.stores()) {
    if (store.id() == leader) address = store.address();
  }
  if (leader == 0 || address.empty()) return UnavailableError("it has no leader");
  std::shared_ptr<grpc::Channel>& channel = channels_[address];
  const auto failure = [&](const absl::Status& status) {
    return UnavailableError("store {} at {}: {}", leader, address, StdView(status.message()));
  };
  if (channel == nullptr || channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
    const net::Connected connected =
        net::Connect(address, {.credentials = pd_.credentials()}, net::kConnectTimeMax);
    if (!connected.ok()) return failure(connected.status());
    channel = *connected;
  }
  raft::v1::CopyRequest request;
  request.set_cluster_id(cluster_id_);
  request.set_region_id(route.region().id());
  request.set_store_id(leader);
  request.mutable_compare_replicas()->set_index_min(index_min);
  grpc::ClientContext context;
  context.set_deadline(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                   gpr_time_from_millis(absl::ToInt64Milliseconds(kStoreTimeMax), GPR_TIMESPAN)));
  const raft::v1::CopyMessage sent = rpc::EncodeCopy(request, 0);
  raft::v1::CopyMessage received;
  raft::v1::CopyResponse response;
  absl::Status status =
      net::FromGrpc(raft::v1::RegionCopies::NewStub(channel)->Copy(&context, sent, &received));
  if (status.ok()) status = rpc::DecodeCopy(received, sent.checksum(), &response);
  if (users::IsRefusal(status)) return status;
  if (!status.ok()) return failure(status);
  if (!response.has_comparison()) return UnavailableError("{}", response.refusal().message());
  return std::move(*response.mutable_comparison());
}

absl::StatusOr<raft::v1::ComparisonResult> Comparer::Compare(uint64_t region,
                                                             std::string start_key) {
  std::string reason;  // Why the comparison has not begun. Empty if it has.
  uint64_t index_min = 0;
  std::optional<Route> route;
  const absl::Duration time_max = std::max(begin_time_, kBeginTimeMin);
  Retry retry(SystemClock(), {.pause = kAskPause, .timeout = time_max});
  do {
    if (!route.has_value()) {
      ASSIGN_OR_RETURN(route, FindRoute(pd_, region, start_key));
    }
    const absl::StatusOr<raft::v1::Comparison> answer = Ask(*route, index_min);
    if (users::IsRefusal(answer.status())) return answer.status();
    // The store that has begun the comparison returns the result, even if it is no longer the
    // leader. So look for the leader again only after an error.
    if (!answer.ok()) route.reset();
    std::string now(answer.ok() ? answer->waits_for() : StdView(answer.status().message()));
    if (answer.ok()) index_min = answer->index_min();
    if (answer.ok() && answer->has_result()) {
      if (answer->result().failure().empty()) return answer->result();
      now = answer->result().failure();
      index_min = 0;  // The next request must begin a new comparison.
    }
    if (now.empty()) retry.NoteProgress();
    if (now != reason && !now.empty()) {
      std::fputs(fmt::format("nokv: region {} is not compared yet: {}\n", region, now).c_str(),
                 stderr);
    }
    reason = std::move(now);
  } while (retry.Pause());
  begin_time_ -= time_max;
  raft::v1::ComparisonResult result;
  result.set_failure(reason);
  return result;
}

absl::Status RunCompare(const CompareFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  const absl::StatusOr<pd::v1::GetRegionByKeyResponse> any =
      pd->Call(&pd::PdClient::GetRegionByKey, pd::v1::GetRegionByKeyRequest());
  if (!any.ok()) return WithPdHint(any.status());
  std::vector<std::pair<uint64_t, std::string>> wanted;  // IDs and start keys.
  if (flags.region.has_value()) {
    wanted.emplace_back(*flags.region, "");
  } else {
    const absl::StatusOr<std::vector<Route>> routes = ListRoutes(*pd, "", /*limit=*/0);
    if (!routes.ok()) return WithPdHint(routes.status());
    for (const Route& route : *routes) {
      wanted.emplace_back(route.region().id(), route.region().start_key());
    }
  }
  Comparer comparer(*pd, any->cluster_id());
  std::vector<ComparedRegion> regions;
  for (const auto& [id, start_key] : wanted) {
    absl::StatusOr<raft::v1::ComparisonResult> result = comparer.Compare(id, start_key);
    const bool has_merged = !flags.region.has_value() && absl::IsNotFound(result.status());
    if (has_merged) continue;
    if (!result.ok()) return WithPdHint(result.status());
    regions.push_back({.region = id, .result = *std::move(result)});
  }
  if (flags.json) {
    PrintLine(JsonText(ComparisonsJson(regions)));
  } else {
    Print(ComparisonsText(regions));
  }
  std::vector<uint64_t> unequal;
  for (const ComparedRegion& region : regions) {
    if (!AreEqual(region.result)) unequal.push_back(region.region);
  }
  if (unequal.empty()) return absl::OkStatus();
  return FailedPreconditionError("not all replicas are known to be equal, in these regions: {}",
                                 fmt::join(unequal, ", "));
}

}  // namespace

void AddRegionCompare(CLI::App& region, Action& chosen) {
  const auto flags = std::make_shared<CompareFlags>();
  CLI::App& command = AddPdCommand(
      region, chosen, flags,
      {.name = "compare",
       .description = "Run a consistency check on the replicas of a region, or of all regions. "
                      "Replicas that differ are replaced. The exit code is 1 if there are any",
       .example = "nokv region compare 1"},
      RunCompare);
  command.add_option("region", flags->region, "ID of the region. Default: all regions")
      ->check(CheckWhole)
      ->type_name("");
}

}  // namespace nokv::cli
