#include "pd/service/heartbeat_session.h"

namespace nokv::pd {

HeartbeatSession::HeartbeatSession(Service& service)
    : calls_{.store = std::bind_front(&Service::StoreHeartbeat, &service),
             .regions = std::bind_front(&Service::RegionHeartbeat, &service)} {}

void HeartbeatSession::Handle(v1::HeartbeatRequest request, Reply<v1::HeartbeatResponse> reply) {
  if (request.has_store()) {
    HandleStore(std::move(*request.mutable_store()), std::move(reply));
  } else if (request.has_regions()) {
    HandleRegions(std::move(*request.mutable_regions()), std::move(reply));
  } else {
    reply(InvalidArgumentError("the heartbeat reports neither a store nor regions"));
  }
}

void HeartbeatSession::HandleStore(v1::StoreHeartbeatRequest request,
                                   Reply<v1::HeartbeatResponse> reply) {
  const uint64_t store_id = request.store_id();
  if (store_id_ != 0 && store_id != store_id_) {
    reply(
        FailedPreconditionError("store {} reports on the stream of store {}", store_id, store_id_));
    return;
  }
  calls_.store(std::move(request), [this, store_id, reply = std::move(reply)](
                                       absl::StatusOr<v1::StoreHeartbeatResponse> response) {
    if (!response.ok()) {
      reply(response.status());
      return;
    }
    if (!response->has_refusal()) {
      cluster_id_ = response->cluster_id();
      store_id_ = store_id;
    }
    v1::HeartbeatResponse message;
    *message.mutable_store() = *std::move(response);
    reply(std::move(message));
  });
}

void HeartbeatSession::HandleRegions(v1::RegionHeartbeatRequest request,
                                     Reply<v1::HeartbeatResponse> reply) {
  if (store_id_ == 0) {
    reply(FailedPreconditionError(
        "a stream of heartbeats must begin with the store's own heartbeat"));
    return;
  }
  if (request.cluster_id() == 0) request.set_cluster_id(cluster_id_);
  if (request.store_id() == 0) request.set_store_id(store_id_);
  if (request.store_id() != store_id_) {
    reply(FailedPreconditionError("store {} reports on the stream of store {}", request.store_id(),
                                  store_id_));
    return;
  }
  calls_.regions(std::move(request),
                 [reply = std::move(reply)](absl::StatusOr<v1::RegionHeartbeatResponse> response) {
                   if (!response.ok()) {
                     reply(response.status());
                     return;
                   }
                   v1::HeartbeatResponse message;
                   *message.mutable_regions() = *std::move(response);
                   reply(std::move(message));
                 });
}

}  // namespace nokv::pd
