// The state of one Heartbeats stream. It belongs to one store.
//
// Thread-safety: none. Pass the next message only after the reply to the previous one.
#pragma once

#include "pd/service/service.h"
#include "proto/pd.pb.h"

#include <cstdint>
#include <functional>
#include <utility>

namespace nokv::pd {

// The calls of `Service` that the messages of a stream become.
struct HeartbeatCalls {
  std::function<void(v1::StoreHeartbeatRequest, Reply<v1::StoreHeartbeatResponse>)> store;
  std::function<void(v1::RegionHeartbeatRequest, Reply<v1::RegionHeartbeatResponse>)> regions;
};

class HeartbeatSession {
 public:
  // The called object must outlive the session. The session must outlive all replies.
  explicit HeartbeatSession(HeartbeatCalls calls) : calls_(std::move(calls)) {}

  explicit HeartbeatSession(Service& service);

  // Handles one message. Returns FailedPrecondition for regions if the store was not admitted on
  // this stream, and for a message whose store ID or cluster ID differs from earlier ones. After an
  // error, the caller should end the stream.
  void Handle(v1::HeartbeatRequest request, Reply<v1::HeartbeatResponse> reply);

 private:
  void HandleStore(v1::StoreHeartbeatRequest request, Reply<v1::HeartbeatResponse> reply);
  void HandleRegions(v1::RegionHeartbeatRequest request, Reply<v1::HeartbeatResponse> reply);

  const HeartbeatCalls calls_;
  uint64_t cluster_id_ = 0;  // Both IDs are 0 until the store is admitted.
  uint64_t store_id_ = 0;
};

}  // namespace nokv::pd
