// State that all calls of the gRPC server share: the member, the loop that serves the calls, and
// the number of open calls and streams.
//
// Thread-safety: calls are accepted on the loop's thread. They may end on any thread.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/unary_call.h"
#include "pd/group/member.h"
#include "pd/rpc/server.h"
#include "pd/rpc/user_quota.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <atomic>
#include <cstddef>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/async_generic_service.h>
#include <memory>
#include <optional>

namespace nokv::pd {

// Calls and streams that wait for the check of a password get a quarter of the room for calls, and
// ordinary users get half. So nodes and administrators always have the last quarter.
inline size_t AuthSlotsMax(const ServerLimits& limits) { return (limits.calls_max + 3) / 4; }

inline size_t UserCallsMax(const ServerLimits& limits) { return (limits.calls_max + 1) / 2; }

struct Core {
  Member& member;
  const ServerLimits limits;
  const net::Authorizer authorizer;
  net::StreamedService calls{v1::TsoRequest::descriptor()->file(), "Pd"};
  grpc::AsyncGenericService unknown_calls = {};
  std::optional<net::RequestQueue> requests = {};
  std::shared_ptr<net::CompletionLoop> loop = {};
  grpc::ServerCompletionQueue* queue = nullptr;

  std::atomic<size_t> calls_under_way{0};
  std::atomic<size_t> streams_open{0};
  net::AuthSlots auth_slots{AuthSlotsMax(limits)};
  net::UserRoom user_calls{UserCallsMax(limits)};
  net::Room user_streams{limits.streams_max - limits.streams_max / 4, "streams of users are open"};
  net::Room store_lookups{16, "unknown calls wait for the addresses of the stores"};
  UserQuota user_quota{SystemClock()};

  absl::Status CheckRoom() const {
    if (calls_under_way < limits.calls_max) return absl::OkStatus();
    return UnavailableError("{} calls are in progress, and no more are accepted", limits.calls_max);
  }
};

// The same for the service PdGroup. It counts its own calls, so that clients can't starve Raft.
struct GroupCore {
  Member& member;
  const ServerLimits limits;
  const net::Authorizer authorizer;
  net::StreamedService calls{v1::MemberRequest::descriptor()->file(), "PdGroup"};
  std::optional<net::RequestQueue> requests = {};
  std::shared_ptr<net::CompletionLoop> loop = {};

  std::atomic<size_t> calls_under_way{0};
  net::AuthSlots auth_slots{AuthSlotsMax(limits)};
  net::UserRoom user_calls{UserCallsMax(limits)};

  // The limit depends on the request, so the handlers apply it.
  static absl::Status CheckRoom() { return absl::OkStatus(); }
};

// Start to accept calls and streams of every method.
void AcceptEverything(const std::shared_ptr<Core>& core);
void AcceptEverything(const std::shared_ptr<GroupCore>& core);

}  // namespace nokv::pd
