#include "pd/service/service.h"

#include "pd/service/monitoring_calls.h"
#include "pd/service/replacing_calls.h"
#include "pd/service/translate.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kHotSpotsDefault = 10;

absl::Status CheckKey(std::string_view what, std::string_view key) {
  if (key.size() <= kRegionKeyBytesMax) return absl::OkStatus();
  return InvalidArgumentError("{} of {} bytes; at most {} are allowed", what, key.size(),
                              kRegionKeyBytesMax);
}

// Limits the size of the regions in a response. If keys are large, a page contains fewer regions.
class RegionBudget {
 public:
  bool Take(size_t bytes) {
    const bool fits = bytes <= left_bytes_;
    left_bytes_ -= std::min(bytes, left_bytes_);
    return fits;
  }

 private:
  size_t left_bytes_ = kRegionsBytesMax;
};

absl::StatusOr<v1::RegionHeartbeatResponse> ReportRegions(
    PlacementDriver& driver, const v1::RegionHeartbeatRequest& request) {
  RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  if (static_cast<size_t>(request.reports_size()) > kReportsPerCallMax) {
    return InvalidArgumentError("{} region reports at once; at most {} are allowed",
                                request.reports_size(), kReportsPerCallMax);
  }
  std::vector<RegionReport> reports;
  reports.reserve(static_cast<size_t>(request.reports_size()));
  for (const v1::RegionReport& report : request.reports()) {
    reports.push_back(RegionReportFrom(report));
  }
  ASSIGN_OR_RETURN(std::vector<RegionOutcome> outcomes,
                   driver.HandleRegionHeartbeats(StoreId{request.store_id()}, std::move(reports)));
  v1::RegionHeartbeatResponse response;
  RegionBudget budget;
  for (size_t i = 0; i < outcomes.size(); ++i) {
    if (auto* const stale = std::get_if<Stale>(&outcomes[i])) {
      std::erase_if(stale->current, [&budget](const Region& region) {
        return !budget.Take(region.start_key.size() + region.end_key.size());
      });
    }
    Fill(RegionId{request.reports(static_cast<int>(i)).region().id()}, outcomes[i],
         response.add_outcomes());
  }
  return response;
}

absl::StatusOr<v1::StoreHeartbeatResponse> ReportStore(PlacementDriver& driver,
                                                       const v1::StoreHeartbeatRequest& request) {
  v1::StoreHeartbeatResponse response;
  if (request.cluster_id() != 0) {
    if (const absl::Status status = driver.CheckClusterId(request.cluster_id()); !status.ok()) {
      response.set_cluster_id(driver.cluster_id());
      v1::StoreRefusal* const refusal = response.mutable_refusal();
      refusal->set_message(std::string(StdView(status.message())));
      refusal->mutable_cluster_id_mismatch()->set_wanted_cluster_id(request.cluster_id());
      refusal->mutable_cluster_id_mismatch()->set_actual_cluster_id(driver.cluster_id());
      return response;
    }
  }
  const RestoreReport restore{.is_supported = request.supports_restores(),
                              .id = request.restore_id(),
                              .stage_ts = request.restore_ts()};
  ASSIGN_OR_RETURN(const StoreHeartbeatReply reply,
                   driver.HandleStoreHeartbeat({.cluster_id = request.cluster_id(),
                                                .report = StoreReportFrom(request),
                                                .highest_region_id = request.highest_region_id(),
                                                .restore = restore}));
  Fill(reply, &response);
  return response;
}

absl::StatusOr<v1::GetRegionByKeyResponse> FindRegion(PlacementDriver& driver,
                                                      const v1::GetRegionByKeyRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  RETURN_IF_ERROR(CheckKey("a key", request.key()));
  v1::GetRegionByKeyResponse response;
  response.set_cluster_id(driver.cluster_id());
  if (const std::optional<Route> route = driver.GetRegionByKey(request.key())) {
    Fill(*route, response.mutable_route());
  }
  return response;
}

absl::StatusOr<v1::ScanRegionsResponse> Scan(PlacementDriver& driver,
                                             const v1::ScanRegionsRequest& request) {
  RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  RETURN_IF_ERROR(CheckKey("a start key", request.start_key()));
  RETURN_IF_ERROR(CheckKey("an end key", request.end_key()));
  const size_t limit = request.limit() == 0 ? kRoutesPerCallMax : request.limit();
  v1::ScanRegionsResponse response;
  RegionBudget budget;
  for (const Route& route : driver.ScanRegions(request.start_key(), request.end_key(), limit)) {
    if (!budget.Take(SizeOf(route))) break;
    Fill(route, response.add_routes());
  }
  return response;
}

absl::StatusOr<v1::RoutesResponse> FindRegions(PlacementDriver& driver,
                                               const v1::RoutesRequest& request) {
  RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  if (static_cast<size_t>(request.keys_size()) > kKeysPerCallMax) {
    return InvalidArgumentError("{} keys at once; at most {} are allowed", request.keys_size(),
                                kKeysPerCallMax);
  }
  v1::RoutesResponse response;
  response.set_id(request.id());
  std::map<std::string, Route> routes;  // Ordered by start key, without duplicates.
  RegionBudget budget;
  for (int i = 0; i < request.keys_size(); ++i) {
    RETURN_IF_ERROR(CheckKey("a key", request.keys(i)));
    std::optional<Route> route = driver.GetRegionByKey(request.keys(i));
    const bool is_there = route.has_value() && routes.contains(route->region.start_key);
    if (!route.has_value() || (!is_there && !budget.Take(SizeOf(*route)))) {
      response.add_missing_keys(static_cast<uint32_t>(i));
    } else if (!is_there) {
      std::string start_key = route->region.start_key;
      routes.emplace(std::move(start_key), *std::move(route));
    }
  }
  for (const auto& [start_key, route] : routes) Fill(route, response.add_routes());
  return response;
}

absl::StatusOr<v1::HotResponse> FindHot(PlacementDriver& driver, const v1::HotRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  if (request.limit() > kHotSpotsMax) {
    return InvalidArgumentError("{} hot keys at once; at most {} are allowed", request.limit(),
                                kHotSpotsMax);
  }
  const HotSpots hot =
      driver.monitor().GetHot(request.limit() == 0 ? kHotSpotsDefault : request.limit());
  v1::HotResponse response;
  for (const HotKey& key : hot.most_read) Fill(key, response.add_most_read());
  for (const HotKey& key : hot.most_written) Fill(key, response.add_most_written());
  RegionBudget budget;
  for (const Route& route : hot.busiest_regions) {
    if (!budget.Take(SizeOf(route))) break;
    Fill(route, response.add_busiest_regions());
  }
  return response;
}

absl::StatusOr<v1::SetRestoreResponse> ChangeRestore(PlacementDriver& driver,
                                                     const v1::SetRestoreRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  ASSIGN_OR_RETURN(const RestoreStatus status,
                   driver.backups().SetRestore(RestoreChangeFrom(request)));
  v1::SetRestoreResponse response;
  response.set_cluster_id(driver.cluster_id());
  if (status.restore.has_value()) Fill(*status.restore, response.mutable_restore());
  for (const StoreId store : status.unconfirmed) response.add_unconfirmed_store_ids(store);
  return response;
}

absl::StatusOr<v1::GetUsersResponse> ListUsers(PlacementDriver& driver,
                                               const v1::GetUsersRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  ASSIGN_OR_RETURN(const UserNews news, driver.user_registry().Since(request.known_version()));
  v1::GetUsersResponse response;
  response.set_cluster_id(driver.cluster_id());
  response.set_version(news.version);
  response.set_is_checking(news.is_checking);
  response.set_is_partial(news.is_partial);
  for (const auto& account : news.accounts) response.add_users(users::EncodeUser(account->user));
  return response;
}

absl::StatusOr<users::Change> UserChangeFrom(const v1::ChangeUsersRequest& request) {
  if (static_cast<size_t>(std::max(request.users_size(), request.removed_names_size())) >
      users::kUsersMax) {
    return ResourceExhaustedError("a change may add or remove at most {} users", users::kUsersMax);
  }
  users::Change change{
      .removed_names = {request.removed_names().begin(), request.removed_names().end()}};
  if (request.has_is_checking()) change.is_checking = request.is_checking();
  for (const std::string& encoded : request.users()) {
    absl::StatusOr<users::User> user = users::DecodeUser(encoded);
    if (!user.ok()) {
      return InvalidArgumentError("user number {} of the change: {}", change.users.size() + 1,
                                  StdView(user.status().message()));
    }
    change.users.push_back(*std::move(user));
  }
  return change;
}

v1::TsoResponse ResponseOf(const TimestampRange& range, const PlacementDriver& driver) {
  v1::TsoResponse response;
  response.set_history_ts(driver.history_ts());
  response.set_commit_marks_ts(driver.commit_marks_ts());
  response.set_first_timestamp(range.first);
  response.set_count(static_cast<uint32_t>(range.count));
  return response;
}

}  // namespace

Service::Service(PlacementDriver& driver, Executor& executor, const ServiceOptions& options)
    : driver_(driver), options_(options), tasks_(executor) {}

template <typename Response>
void Service::OnExecutor(Reply<Response> reply, std::function<absl::StatusOr<Response>()> work) {
  if (waiting_calls_.fetch_add(1) >= options_.waiting_calls_max) {
    waiting_calls_.fetch_sub(1);
    reply(UnavailableError("{} calls already wait for PD's disk", options_.waiting_calls_max));
    return;
  }
  tasks_.Submit(Priority::kHigh, [this, reply = std::move(reply), work = std::move(work)] {
    absl::StatusOr<Response> response = work();
    waiting_calls_.fetch_sub(1);
    reply(std::move(response));
  });
}

void Service::StoreHeartbeat(v1::StoreHeartbeatRequest request,
                             Reply<v1::StoreHeartbeatResponse> reply) {
  OnExecutor<v1::StoreHeartbeatResponse>(std::move(reply), [this, request = std::move(request)] {
    return ReportStore(driver_, request);
  });
}

void Service::RegionHeartbeat(v1::RegionHeartbeatRequest request,
                              Reply<v1::RegionHeartbeatResponse> reply) {
  OnExecutor<v1::RegionHeartbeatResponse>(std::move(reply), [this, request = std::move(request)] {
    return ReportRegions(driver_, request);
  });
}

void Service::RemoveRegion(v1::RemoveRegionRequest request, Reply<v1::RemoveRegionResponse> reply) {
  OnExecutor<v1::RemoveRegionResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::RemoveRegionResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        v1::RemoveRegionResponse response;
        ASSIGN_OR_RETURN(const bool was_known, driver_.RemoveRegion(RegionId{request.region_id()}));
        response.set_was_known(was_known);
        return response;
      });
}

void Service::SetStoreIntent(v1::SetStoreIntentRequest request,
                             Reply<v1::SetStoreIntentResponse> reply) {
  OnExecutor<v1::SetStoreIntentResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::SetStoreIntentResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        ASSIGN_OR_RETURN(const StoreIntent intent, IntentFrom(request.intent()));
        RETURN_IF_ERROR(driver_.SetStoreIntent(StoreId{request.store_id()}, intent));
        return v1::SetStoreIntentResponse();
      });
}

void Service::ChangeRegion(v1::ChangeRegionRequest request, Reply<v1::ChangeRegionResponse> reply) {
  OnExecutor<v1::ChangeRegionResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::ChangeRegionResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        ASSIGN_OR_RETURN(const RegionCommand command, CommandFrom(request));
        RETURN_IF_ERROR(driver_.ChangeRegion(command));
        return v1::ChangeRegionResponse();
      });
}

void Service::JoinStore(v1::JoinStoreRequest request, Reply<v1::JoinStoreResponse> reply) {
  OnExecutor<v1::JoinStoreResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::JoinStoreResponse> {
        if (request.cluster_id() != 0)
          RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        const JoinRequest join{.identity = request.identity(), .address = request.address()};
        ASSIGN_OR_RETURN(const StoreId id, driver_.growth().JoinStore(join));
        v1::JoinStoreResponse response;
        response.set_cluster_id(driver_.cluster_id());
        response.set_store_id(id);
        return response;
      });
}

void Service::SetBorder(v1::SetBorderRequest request, Reply<v1::SetBorderResponse> reply) {
  OnExecutor<v1::SetBorderResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::SetBorderResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        RETURN_IF_ERROR(request.is_released() ? driver_.growth().ReleaseBoundary(request.key())
                                              : driver_.growth().KeepBoundary(request.key()));
        return v1::SetBorderResponse();
      });
}

void Service::RecoverRegions(v1::RecoverRegionsRequest request,
                             Reply<v1::RecoverRegionsResponse> reply) {
  OnExecutor<v1::RecoverRegionsResponse>(
      std::move(reply), [this, request = std::move(request)] { return Recover(driver_, request); });
}

void Service::GiveUpRegion(v1::GiveUpRegionRequest request, Reply<v1::GiveUpRegionResponse> reply) {
  OnExecutor<v1::GiveUpRegionResponse>(
      std::move(reply), [this, request = std::move(request)] { return GiveUp(driver_, request); });
}

void Service::SetScheduling(v1::SetSchedulingRequest request, Reply<v1::Scheduling> reply) {
  OnExecutor<v1::Scheduling>(
      std::move(reply), [this, request = std::move(request)]() -> absl::StatusOr<v1::Scheduling> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        ASSIGN_OR_RETURN(const SchedulingStatus scheduling,
                         driver_.growth().SetScheduling(SchedulingChangeFrom(request)));
        v1::Scheduling response;
        Fill(scheduling, &response);
        return response;
      });
}

// This runs on the executor, because it visits the hot keys of all stores. Timestamps must not wait
// for that.
void Service::GetHot(v1::HotRequest request, Reply<v1::HotResponse> reply) {
  OnExecutor<v1::HotResponse>(
      std::move(reply), [this, request = std::move(request)] { return FindHot(driver_, request); });
}

void Service::SetRestore(v1::SetRestoreRequest request, Reply<v1::SetRestoreResponse> reply) {
  OnExecutor<v1::SetRestoreResponse>(std::move(reply), [this, request = std::move(request)] {
    return ChangeRestore(driver_, request);
  });
}

void Service::NoteBackup(v1::NoteBackupRequest request, Reply<v1::NoteBackupResponse> reply) {
  OnExecutor<v1::NoteBackupResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::NoteBackupResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        RETURN_IF_ERROR(driver_.backups().NoteBackup(BackupNoteFrom(request.backup())));
        return v1::NoteBackupResponse();
      });
}

// Most calls find nothing new. They must not wait behind calls that wait for the disk.
void Service::GetUsers(v1::GetUsersRequest request, Reply<v1::GetUsersResponse> reply) {
  if (request.known_version() == driver_.user_registry().Current()->version()) {
    return reply(ListUsers(driver_, request));
  }
  OnExecutor<v1::GetUsersResponse>(std::move(reply), [this, request = std::move(request)] {
    return ListUsers(driver_, request);
  });
}

void Service::ChangeUsers(v1::ChangeUsersRequest request, Reply<v1::ChangeUsersResponse> reply) {
  OnExecutor<v1::ChangeUsersResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::ChangeUsersResponse> {
        if (request.cluster_id() != 0) {
          RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        }
        ASSIGN_OR_RETURN(const users::Change change, UserChangeFrom(request));
        std::vector<std::string> members;
        if (options_.members_without_tls) members = options_.members_without_tls();
        ASSIGN_OR_RETURN(
            const uint64_t version,
            driver_.user_registry().ChangeUsers(change, request.version(), std::move(members)));
        v1::ChangeUsersResponse response;
        response.set_version(version);
        return response;
      });
}

void Service::HoldGc(v1::HoldGcRequest request, Reply<v1::HoldGcResponse> reply) {
  OnExecutor<v1::HoldGcResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::HoldGcResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        v1::HoldGcResponse response;
        ASSIGN_OR_RETURN(const uint64_t limit_ts, driver_.HoldGc({.name = request.name(),
                                                                  .start_ts = request.start_ts(),
                                                                  .ttl_ms = request.ttl_ms()}));
        response.set_gc_limit_ts(limit_ts);
        return response;
      });
}

void Service::AllocId(v1::AllocIdRequest request, Reply<v1::AllocIdResponse> reply) {
  OnExecutor<v1::AllocIdResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::AllocIdResponse> {
        RETURN_IF_ERROR(driver_.CheckClusterId(request.cluster_id()));
        const uint32_t count = std::max(request.count(), 1u);
        ASSIGN_OR_RETURN(const uint64_t first, driver_.AllocateIds(count));
        v1::AllocIdResponse response;
        response.set_first_id(first);
        response.set_count(count);
        return response;
      });
}

void Service::Tso(v1::TsoRequest request, Reply<v1::TsoResponse> reply) {
  if (absl::Status status = driver_.CheckClusterId(request.cluster_id()); !status.ok()) {
    reply(std::move(status));
    return;
  }
  const uint32_t count = std::max(request.count(), 1u);
  const absl::StatusOr<std::optional<TimestampRange>> range = driver_.TryGetTimestamps(count);
  if (!range.ok()) {
    reply(range.status());
  } else if (range->has_value()) {
    reply(ResponseOf(**range, driver_));
  } else {
    OnExecutor<v1::TsoResponse>(
        std::move(reply), [this, count]() -> absl::StatusOr<v1::TsoResponse> {
          ASSIGN_OR_RETURN(const TimestampRange saved, driver_.GetTimestamps(count));
          return ResponseOf(saved, driver_);
        });
  }
}

void Service::GetRegionByKey(v1::GetRegionByKeyRequest request,
                             Reply<v1::GetRegionByKeyResponse> reply) {
  reply(FindRegion(driver_, request));
}

void Service::ScanRegions(v1::ScanRegionsRequest request, Reply<v1::ScanRegionsResponse> reply) {
  reply(Scan(driver_, request));
}

void Service::Routes(v1::RoutesRequest request, Reply<v1::RoutesResponse> reply) {
  reply(FindRegions(driver_, request));
}

void Service::Diagnose(v1::DiagnoseRequest request, Reply<v1::DiagnoseResponse> reply) {
  if (absl::Status status = driver_.CheckClusterId(request.cluster_id()); !status.ok()) {
    reply(std::move(status));
    return;
  }
  v1::DiagnoseResponse response;
  Fill(driver_.Diagnose(), &response);
  reply(std::move(response));
}

void Service::GetStatus(v1::StatusRequest request, Reply<v1::StatusResponse> reply) {
  reply(MakeStatus(driver_, request));
}

// This runs on the executor for the same reason as GetHot().
void Service::GetOverview(v1::OverviewRequest request, Reply<v1::OverviewResponse> reply) {
  OnExecutor<v1::OverviewResponse>(
      std::move(reply),
      [this, request = std::move(request)]() -> absl::StatusOr<v1::OverviewResponse> {
        ASSIGN_OR_RETURN(v1::OverviewResponse response, MakeOverview(driver_, request));
        ASSIGN_OR_RETURN(*response.mutable_hot(), FindHot(driver_, v1::HotRequest()));
        return response;
      });
}

// This runs on the executor, because it visits all regions of the store.
void Service::CheckStoreStop(v1::StoreStopRequest request, Reply<v1::StoreStopResponse> reply) {
  OnExecutor<v1::StoreStopResponse>(std::move(reply), [this, request = std::move(request)] {
    return JudgeStoreStop(driver_, request);
  });
}

// On the executor, many gateways could take the places of the stores while the disk is slow.
void Service::GatewayHeartbeat(v1::GatewayHeartbeatRequest request,
                               Reply<v1::GatewayHeartbeatResponse> reply) {
  reply(ReportGateway(driver_, request));
}

}  // namespace nokv::pd
