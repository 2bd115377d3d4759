#include "percolator/client/watch/feed/changes_call.h"

#include "lib/auth/users/refusal.h"
#include "percolator/client/cause.h"
#include "percolator/client/routing/commands.h"
#include "percolator/client/routing/reactions.h"

namespace nokv::client {
namespace {

using ChangesReply = absl::StatusOr<kv::v1::CommandResult>;

absl::Status CheckChangesReply(const ChangesReply& reply, const Target& target, uint64_t after_ts) {
  const uint64_t store_id = target.peer.store_id();
  if (!reply.ok()) {
    if (users::IsRefusal(reply.status())) return reply.status();
    return UnavailableError("store {}: {}", store_id, StdView(reply.status().message()));
  }
  if (reply->has_denied()) return DeniedError(reply->denied());
  if (reply->has_unknown()) {
    return UnavailableError("store {}: {}", store_id, reply->unknown().message());
  }
  if (!IsAnswer(kv::v1::Command::kChanges, *reply)) {
    return FailedPreconditionError(
        "the program of store {} is too old for watches; upgrade all stores", store_id);
  }
  const kv::v1::ChangesResponse& response = reply->changes();
  if (response.has_key_error()) {
    return HistoryCollectedError(after_ts, response.key_error().snapshot_too_old().safe_point_ts());
  }
  if (!response.has_region_error()) return absl::OkStatus();
  const errors::v1::RegionError& error = response.region_error();
  if (error.has_server_is_busy() || error.has_stale_command()) {
    return ResourceExhaustedError("store {}: {}", store_id, Describe(error));
  }
  RegionCache no_routes(1);  // The refusal is not about a region.
  RETURN_IF_ERROR(ReactTo(error, target, no_routes).failure);
  return UnavailableError("store {}: {}", store_id, Describe(error));
}

}  // namespace

absl::Status HistoryCollectedError(uint64_t after_ts, uint64_t gc_limit_ts) {
  return WithCause(
      Cause::kSnapshotTooOld,
      FailedPreconditionError("timestamp {} is too old: the cluster keeps only the changes after "
                              "{}; scan the keys again, and watch from the timestamp of that scan",
                              after_ts, gc_limit_ts));
}

void CallChanges(Core& core, uint64_t store_id, kv::v1::ChangesRequest request,
                 Done<kv::v1::ChangesResponse> done) {
  Environment& environment = core.environment;
  const std::optional<std::string> address = core.cache.AddressOf(store_id);
  if (!address) {
    return environment.After(absl::ZeroDuration(), [store_id, done = std::move(done)] {
      done(UnavailableError("the address of store {} is not known", store_id));
    });
  }
  Target target{.region = std::make_shared<meta::v1::Region>(), .peer = {}, .address = *address};
  target.peer.set_store_id(store_id);
  kv::v1::Context& context = *request.mutable_context();
  context.set_cluster_id(environment.cluster_id);
  *context.mutable_peer() = target.peer;
  context.set_may_use_system_keys(environment.options.key_owner == mvcc::KeyOwner::kSystem);
  context.set_restore_id(environment.options.restore_id);

  const absl::Duration timeout =
      absl::Milliseconds(request.wait_ms()) + environment.options.attempt_timeout;
  auto take = [target = std::move(target), after_ts = request.after().commit_ts(),
               done = std::move(done)](ChangesReply reply) {
    const absl::Status status = CheckChangesReply(reply, target, after_ts);
    status.ok() ? done(std::move(*reply->mutable_changes())) : done(status);
  };
  kv::v1::Command command;
  *command.mutable_changes() = std::move(request);
  environment.dependencies.network.Call(*address, std::move(command), timeout,
                                        environment.gate->Wrap<ChangesReply>(std::move(take)));
}

}  // namespace nokv::client
