#include "tests/simulation/pd/group_clients.h"

#include "engine/base/cluster_version.h"
#include "lib/auth/users/user.h"

#include <utility>

namespace nokv::simulation {
namespace {

constexpr uint64_t kCopyRateMin = 1 << 20;
constexpr size_t kHoldsKept = 12;
constexpr size_t kUsersKept = 6;

}  // namespace

void GroupClients::Begin() {
  Repeat(&GroupClients::GetTimestamps, absl::Milliseconds(30));
  Repeat(&GroupClients::GetIds, absl::Milliseconds(300));
  Repeat(&GroupClients::Heartbeat, absl::Milliseconds(600));
  Repeat(&GroupClients::WriteCopyRate, absl::Milliseconds(40));
  Repeat(&GroupClients::ReadCopyRate, absl::Milliseconds(200));
  Repeat(&GroupClients::WriteHold, absl::Milliseconds(400));
  Repeat(&GroupClients::ReadHolds, absl::Milliseconds(600));
  Repeat(&GroupClients::WriteBoundary, absl::Milliseconds(800));
  Repeat(&GroupClients::EditUsers, absl::Milliseconds(800));
}

void GroupClients::Repeat(Operation operation, absl::Duration pause_max) {
  world_.Within(pause_max, [this, operation, pause_max] {
    if (is_over_) return;
    if (world_.oracle.cluster_id() != 0) (this->*operation)();
    Repeat(operation, pause_max);
  });
}

template <typename Request, typename Response, typename Done>
void GroupClients::Ask(const char* what, void (pd::Service::*method)(Request, pd::Reply<Response>),
                       Request request, Done done) {
  request.set_cluster_id(world_.oracle.cluster_id());
  group_.Ask(group_.AnyHost(), method, std::move(request),
             [this, what, done = std::move(done),
              before = world_.oracle.promises()](const absl::StatusOr<Response>& response) {
               world_.Count(response.ok() ? what : "failed calls");
               if (response.ok()) return done(before, *response);
               world_.oracle.SawError(response.status());
             });
}

bool GroupClients::MayWrite() const {
  return world_.oracle.promises().cluster_version >= kSplitsVersion;
}

void GroupClients::GetTimestamps() {
  pd::v1::TsoRequest request;
  request.set_count(static_cast<uint32_t>(1 + world_.random().Uniform(100)));
  Ask("timestamps", &pd::Service::Tso, request, [this](const Promises& before, const auto& given) {
    world_.oracle.SawTimestamps(before, given, world_.NowMs());
  });
}

void GroupClients::GetIds() {
  pd::v1::AllocIdRequest request;
  request.set_count(static_cast<uint32_t>(1 + world_.random().Uniform(800)));
  Ask("IDs", &pd::Service::AllocId, request,
      [this](const Promises&, const auto& given) { world_.oracle.SawIds(given); });
}

void GroupClients::Heartbeat() {
  pd::v1::StoreHeartbeatRequest request;
  request.set_store_id(1);
  request.set_identity(1);
  request.set_address("store");
  request.set_cluster_version_max(kClusterVersionMax);
  request.mutable_stats()->set_clock_ms(world_.NowMs());
  Ask("heartbeats", &pd::Service::StoreHeartbeat, request,
      [this](const Promises& before, const auto& response) {
        world_.oracle.SawHeartbeat(before, response);
      });
}

// Writes one value at a time. The writes come in bursts, so that some values stay for a while.
void GroupClients::WriteCopyRate() {
  if (!MayWrite() || world_.copy_rate_under_way != 0 || world_.NowMs() < next_rate_write_ms_) {
    return;
  }
  const uint64_t rate = world_.copy_rate_under_way = kCopyRateMin + ++writes_;
  pd::v1::SetSchedulingRequest request;
  request.set_cluster_id(world_.oracle.cluster_id());
  request.set_copy_bytes_per_second(rate);
  group_.Ask(group_.AnyHost(), &pd::Service::SetScheduling, request,
             [this, rate](const absl::StatusOr<pd::v1::Scheduling>& response) {
               world_.copy_rate_under_way = 0;
               if (response.ok()) {
                 world_.Count("rates written");
                 world_.oracle.WroteCopyRate(rate);
               } else {
                 world_.oracle.SawError(response.status());
               }
               // After a failure, a member may still hold the call, and repeat it.
               if (!response.ok() || world_.random().OneIn(20)) {
                 next_rate_write_ms_ = world_.NowMs() + 2'000;
               }
             });
}

void GroupClients::ReadCopyRate() {
  Ask("rates read", &pd::Service::SetScheduling, pd::v1::SetSchedulingRequest(),
      [this](const Promises& before, const auto& scheduling) {
        world_.oracle.SawCopyRate(before, scheduling.copy_bytes_per_second());
      });
}

void GroupClients::WriteHold() {
  const uint64_t start_ts = world_.oracle.promises().timestamp;
  if (!MayWrite() || start_ts == 0) return;
  pd::v1::HoldGcRequest request;
  request.set_ttl_ms(pd::kGcHoldTtlMsMax);
  if (holds_.size() > kHoldsKept) {
    request.set_name(holds_.front());
    world_.oracle.ForgetHold(holds_.front());
    holds_.pop_front();
    return Ask("holds released", &pd::Service::HoldGc, request,
               [](const Promises&, const auto&) {});
  }
  const std::string name = fmt::format("hold{}", ++writes_);
  request.set_name(name);
  request.set_start_ts(start_ts);
  Ask("holds written", &pd::Service::HoldGc, request,
      [this, name, start_ts](const Promises&, const auto& response) {
        if (response.gc_limit_ts() > start_ts) return;
        world_.oracle.WroteHold(name);
        holds_.push_back(name);
      });
}

void GroupClients::ReadHolds() {
  Ask("holds read", &pd::Service::Diagnose, pd::v1::DiagnoseRequest(),
      [this](const Promises& before, const auto& response) {
        world_.oracle.SawHolds(before, response);
      });
}

void GroupClients::WriteBoundary() {
  if (!MayWrite()) return;
  pd::v1::SetBorderRequest request;
  request.set_cluster_id(world_.oracle.cluster_id());
  request.set_key(fmt::format("{}-{}", world_.random().Uniform(10), ++writes_));
  group_.Ask(group_.AnyHost(), &pd::Service::SetBorder, request,
             [this, key = request.key()](const absl::StatusOr<pd::v1::SetBorderResponse>& reply) {
               // If a member has repeated the call, the leader says that the boundary is kept.
               const bool is_kept = reply.ok() || absl::IsFailedPrecondition(reply.status());
               if (!is_kept) return world_.oracle.SawError(reply.status());
               world_.Count("borders");
               world_.oracle.WroteBoundary(key);
             });
}

void GroupClients::EditUsers() {
  Ask("users read", &pd::Service::GetUsers, pd::v1::GetUsersRequest(),
      [this](const Promises& before, const auto& response) {
        std::set<std::string> names;
        for (const std::string& user : response.users())
          names.insert(users::DecodeUser(user)->name);
        world_.oracle.SawUsers(before, response.version(), names);
        if (MayWrite() && !is_over_) ChangeUsers(response.version(), std::move(names));
      });
}

// Members repeat calls. A read checks that PD has not aborted the repetition of a successful one.
void GroupClients::ChangeUsers(uint64_t version, std::set<std::string> names) {
  pd::v1::ChangeUsersRequest request;
  request.set_version(version);
  if (names.size() >= kUsersKept) request.add_removed_names(names.extract(names.begin()).value());
  const std::string name = fmt::format("user{:06}", ++writes_);
  names.insert(name);
  request.add_users(users::EncodeUser({.name = name}));
  const auto check_absent = [this, name](const Promises&, const pd::v1::GetUsersResponse& all) {
    for (const std::string& user : all.users()) {
      if (users::DecodeUser(user)->name == name)
        world_.oracle.Violate("an aborted change was made");
    }
  };
  group_.Ask(group_.AnyHost(), &pd::Service::ChangeUsers, request,
             [this, names, check_absent](const absl::StatusOr<pd::v1::ChangeUsersResponse>& made) {
               if (absl::IsAborted(made.status())) {
                 return Ask("users aborted", &pd::Service::GetUsers, pd::v1::GetUsersRequest(),
                            check_absent);
               }
               if (!made.ok()) return world_.oracle.SawError(made.status());
               world_.Count("users written");
               world_.oracle.SawUsers({}, made->version(), names);
             });
}

}  // namespace nokv::simulation
