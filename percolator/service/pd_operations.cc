// The operations of operations.h that call PD themselves: kept snapshots, and GetCluster.
#include "pd/client/pd_client.h"
#include "pd/gc/gc_state.h"
#include "percolator/client/cause.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/requests.h"

#include <xxhash.h>

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::txn {
namespace {

constexpr uint64_t kDefaultSnapshotTtlMs = 60'000;

absl::Status FailureOfPd(const absl::Status& failure) {
  return Translate(client::WithCause(client::Cause::kPdUnavailable, failure));
}

pd::v1::HoldGcRequest HoldOf(std::string_view user, uint64_t read_ts) {
  pd::v1::HoldGcRequest hold;
  hold.set_name(HoldName(user, std::to_string(read_ts)));
  return hold;
}

absl::Status CheckAge(mvcc::Timestamp snapshot, mvcc::Timestamp now) {
  if (snapshot > now) {
    return Failure(v1::ERROR_REASON_FROM_FUTURE,
                   fmt::format("PD has not issued timestamp {}; use the start_ts of a transaction",
                               snapshot.bits()));
  }
  if (snapshot.millis() + pd::kUserHoldAgeMsMax >= now.millis()) return absl::OkStatus();
  return Failure(
      v1::ERROR_REASON_SNAPSHOT_TOO_OLD,
      fmt::format("snapshot {} is older than {} hours, so it can't be kept; take a new one",
                  snapshot.bits(), pd::kUserHoldAgeMsMax / 3'600'000));
}

absl::Status CheckHeld(uint64_t start_ts, const absl::StatusOr<pd::v1::HoldGcResponse>& held) {
  if (absl::IsResourceExhausted(held.status())) {
    return Failure(v1::ERROR_REASON_TOO_MANY_SNAPSHOTS, StdView(held.status().message()));
  }
  if (!held.ok()) return FailureOfPd(held.status());
  if (start_ts == 0 || held->gc_limit_ts() <= start_ts) return absl::OkStatus();
  return Failure(
      v1::ERROR_REASON_SNAPSHOT_TOO_OLD,
      fmt::format(
          "garbage collection has passed snapshot {}; take a new one, and keep it from the start",
          start_ts));
}

template <typename Response>
void SendHold(client::Client& client, pd::v1::HoldGcRequest hold, absl::Duration timeout,
              client::Done<Response> done) {
  client.GetTimestamp(timeout, [&client, hold = std::move(hold), done = std::move(done)](
                                   const absl::StatusOr<mvcc::Timestamp>& now) mutable {
    if (!now.ok()) return done(Translate(now.status()));
    const uint64_t start_ts = hold.start_ts();
    const absl::Status age =
        start_ts == 0 ? absl::OkStatus() : CheckAge(mvcc::Timestamp(start_ts), *now);
    if (!age.ok()) return done(age);
    hold.set_cluster_id(client.ClusterId());
    client.pd().HoldGc(hold, [start_ts, done](const absl::StatusOr<pd::v1::HoldGcResponse>& held) {
      const absl::Status status = CheckHeld(start_ts, held);
      status.ok() ? done(Response()) : done(status);
    });
  });
}

void FillLimits(v1::ClusterLimits& limits) {
  limits.set_key_bytes_max(mvcc::kUserKeyBytesMax);
  limits.set_value_bytes_max(client::kValueBytesMax);
  limits.set_commit_mutations_max(client::kTransactionKeysMax);
  limits.set_commit_bytes_max(client::kTransactionBytesMax);
  limits.set_commit_reads_max(client::kTransactionReadsMax);
  limits.set_batch_keys_max(kBatchKeysMax);
  limits.set_batch_bytes_max(kBatchBytesMax);
  limits.set_turn_keys_max(kTurnKeysMax);
  limits.set_keep_alive_interval_ms(
      static_cast<uint64_t>(absl::ToInt64Milliseconds(client::kKeepTurnsInterval)));
  limits.set_snapshot_ttl_ms_max(pd::kUserHoldTtlMsMax);
}

v1::GetClusterResponse DescribeCluster(const pd::v1::StatusResponse& status) {
  v1::GetClusterResponse cluster;
  cluster.set_cluster_id(std::to_string(status.cluster_id()));
  FillLimits(*cluster.mutable_limits());
  uint32_t version = UINT32_MAX;
  for (const pd::v1::StoreStatus& row : status.stores()) {
    v1::StoreInfo& store = *cluster.add_stores();
    store.set_id(row.store().id());
    store.set_address(row.store().address());
    store.set_zone(row.location().zone());
    store.set_is_up(row.has_stats() && !row.is_silent());
    // A store that has not reported since PD's start may be an old one.
    if (row.store().state() == meta::v1::STORE_STATE_DOWN) continue;
    version = std::min(version, row.stats().txn_service_version());
  }
  for (int feature = 1; version >= 1 && feature <= v1::FEATURE_MULTIPLEX; ++feature) {
    cluster.add_features(static_cast<v1::Feature>(feature));
  }
  if (version >= 2) cluster.add_features(v1::FEATURE_WATCH);
  return cluster;
}

}  // namespace

// The name is the same at each store. Its prefix makes PD apply the limits of a user, so these
// holds can't take the room of a backup's hold.
std::string HoldName(std::string_view user, std::string_view name) {
  return fmt::format("{}grpc-{:016x}/{}", pd::kUserHoldPrefix, XXH64(user.data(), user.size(), 0),
                     name);
}

void KeepAlive(client::Client& client, v1::KeepAliveRequest request, const Context& context,
               client::Done<v1::KeepAliveResponse> done) {
  const uint64_t ttl_ms = request.snapshot_ttl_ms();
  const bool is_allowed = ttl_ms >= pd::kGcHoldTtlMsMin && ttl_ms <= pd::kUserHoldTtlMsMax;
  if (ttl_ms != 0 && (!is_allowed || request.read_ts() == 0)) {
    return done(Failure(v1::ERROR_REASON_INVALID_REQUEST,
                        fmt::format("snapshot_ttl_ms needs read_ts, and must be {} to {}; repeat "
                                    "the call to keep a snapshot longer",
                                    pd::kGcHoldTtlMsMin, pd::kUserHoldTtlMsMax)));
  }
  const absl::StatusOr<client::TurnKeys> keys = KeysOf(client, request.turn());
  if (!keys.ok()) return done(keys.status());
  if (!keys->empty()) client.KeepTurns(*keys, request.turn().owner());
  if (request.read_ts() == 0) return done(v1::KeepAliveResponse());
  pd::v1::HoldGcRequest hold = HoldOf(context.user, request.read_ts());
  hold.set_start_ts(request.read_ts());
  hold.set_ttl_ms(ttl_ms == 0 ? kDefaultSnapshotTtlMs : ttl_ms);
  SendHold(client, std::move(hold), context.timeout, std::move(done));
}

void Abandon(client::Client& client, v1::AbandonRequest request, const Context& context,
             client::Done<v1::AbandonResponse> done) {
  const absl::StatusOr<client::TurnKeys> keys = KeysOf(client, request.turn());
  if (!keys.ok()) return done(keys.status());
  if (!keys->empty()) client.ReleaseTurns(*keys, request.turn().owner());
  if (request.read_ts() == 0) return done(v1::AbandonResponse());
  SendHold(client, HoldOf(context.user, request.read_ts()), context.timeout, std::move(done));
}

// The timeout is that of PD's client.
void GetCluster(client::Client& client, v1::GetClusterRequest, const Context&,
                client::Done<v1::GetClusterResponse> done) {
  client.pd().GetStatus(
      {}, [done = std::move(done)](const absl::StatusOr<pd::v1::StatusResponse>& status) {
        if (!status.ok()) return done(FailureOfPd(status.status()));
        done(DescribeCluster(*status));
      });
}

}  // namespace nokv::txn
