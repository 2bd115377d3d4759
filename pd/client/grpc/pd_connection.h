// The state that all calls of one PD client share: the dispatcher, the cluster ID and the streams.
//
// Invariant: once the cluster ID is known it never changes. WithCluster() refuses requests for
// another cluster.
//
// Thread-safety: safe. Callbacks run on the loop's thread, unless a comment says otherwise. The
// dispatcher calls this object under its lock, so never call it under `mutex_`.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/net/grpc/completion_loop.h"
#include "pd/client/grpc/client_call.h"
#include "pd/client/grpc/dispatcher.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/client/grpc/ordered_stream.h"
#include "pd/client/timestamp_sharing.h"
#include "proto/pd.grpc.pb.h"

#include <cstdint>
#include <functional>
#include <grpcpp/alarm.h>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace nokv::pd {

class PdConnection final : public std::enable_shared_from_this<PdConnection> {
 public:
  using ClusterDone = std::function<void(absl::StatusOr<uint64_t> cluster_id)>;
  using HeartbeatDone = std::function<void(absl::StatusOr<v1::HeartbeatResponse>)>;
  using TimestampsDone = Done<v1::TsoResponse>;

  PdConnection(const GrpcPdOptions& options, Executor& executor, Clock& clock,
               std::shared_ptr<net::Poller> poller);

  // Starts the timer, and asks PD for its members.
  void Start();

  // Ends all calls. Waiting calls are never answered.
  void Close();

  bool IsClosed();

  uint64_t cluster_id();

  Dispatcher& dispatcher() { return dispatcher_; }

  // Calls `done` with the cluster ID. If the ID is known, this happens inside the call, otherwise
  // after a request to PD. `done` gets an error if PD doesn't answer, or if the ID is not `wanted`
  // (0 for any).
  void WithCluster(uint64_t wanted, ClusterDone done);

  // Stores the cluster ID of PD's first response. Returns FailedPrecondition if a later response
  // has another ID.
  absl::Status Adopt(uint64_t cluster_id);

  // Makes a unary call. If too many calls are waiting, `done` runs inside Call().
  template <typename Stub, typename Request, typename Response>
  using PrepareCall = std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (Stub::*)(
      grpc::ClientContext*, const Request&, grpc::CompletionQueue*);
  template <typename Stub, typename Request, typename Response>
  void Call(Request request, PrepareCall<Stub, Request, Response> prepare, Done<Response> done,
            Repeat repeat = Repeat::kElsewhere);

  // Requests timestamps. `done` runs on the executor.
  void GetTimestamps(uint32_t count, TimestampsDone done);

  void SendHeartbeat(v1::HeartbeatRequest request, HeartbeatDone done);

  // Stores the heartbeat with which PD admitted the store. A new stream sends it before the first
  // report of regions.
  void RememberStore(const v1::StoreHeartbeatRequest& request);

  // True if PD has admitted the store. Before that, reports of the store's regions are unary calls,
  // not messages on the stream.
  bool KnowsStore(uint64_t store_id);

  // Passes the response of a call to the executor. Drops it after Close().
  template <typename Response>
  void Post(Done<Response> done, absl::StatusOr<Response> response) {
    if (IsClosed()) return;
    executor_.Submit(Priority::kHigh,
                     [done = std::move(done), response = std::move(response)]() mutable {
                       done(std::move(response));
                     });
  }

  // Returns a callback that posts its response to `done`.
  template <typename Response>
  Done<Response> Posting(Done<Response> done) {
    return [this, done = std::move(done)](absl::StatusOr<Response> response) {
      Post<Response>(done, std::move(response));
    };
  }

 private:
  using TsoStream = OrderedStream<v1::TsoRequest, v1::TsoResponse>;
  using HeartbeatStream = OrderedStream<v1::HeartbeatRequest, v1::HeartbeatResponse>;

  struct Nameless {
    uint64_t wanted = 0;
    ClusterDone done;
  };

  absl::StatusOr<uint64_t> ClusterForLocked(uint64_t wanted) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnIntroduced(const absl::StatusOr<v1::GetRegionByKeyResponse>& response);
  void AskForTimestamps(uint32_t count);
  void OnTimestamps(const absl::StatusOr<v1::TsoResponse>& response);

  void AddTimestampRequest(const Attempt& attempt, uint32_t count, TimestampsDone answer);
  void AddHeartbeat(const Attempt& attempt, v1::HeartbeatRequest request, HeartbeatDone answer);

  void ArmLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnTick(bool ok);

  const size_t calls_max_;
  Executor& executor_;
  Clock& clock_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  Dispatcher dispatcher_;
  grpc::Alarm alarm_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t cluster_id_ ABSL_GUARDED_BY(mutex_);
  bool is_introducing_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Nameless> nameless_ ABSL_GUARDED_BY(mutex_);  // Calls that wait for the cluster ID.
  TimestampSharing sharing_ ABSL_GUARDED_BY(mutex_);
  std::optional<v1::StoreHeartbeatRequest> store_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<TsoStream> timestamps_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<HeartbeatStream> heartbeats_ ABSL_GUARDED_BY(mutex_);
  uint64_t armed_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_forbearing_ ABSL_GUARDED_BY(mutex_) = false;  // The last check of deadlines was late.

  net::Step<PdConnection> tick_{&PdConnection::OnTick};
};

template <typename Stub, typename Request, typename Response>
void PdConnection::Call(Request request, PrepareCall<Stub, Request, Response> prepare,
                        Done<Response> done, Repeat repeat) {
  auto send = [this, request = std::move(request), prepare](const Attempt& attempt,
                                                            Done<Response> answer) {
    const auto call =
        std::make_shared<ClientCall<Response>>(attempt.deadline - attempt.now, std::move(answer));
    call->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      if constexpr (std::is_same_v<Stub, v1::Pd::Stub>) {
        return (attempt.stubs.pd.get()->*prepare)(context, request, queue);
      } else {
        return (attempt.stubs.group.get()->*prepare)(context, request, queue);
      }
    });
    return call;
  };
  dispatcher_.Run<Response>(std::move(send), std::move(done), repeat);
}

}  // namespace nokv::pd
