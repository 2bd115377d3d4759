// Takes each call to PD's leader: to this member's `LeaderState`, or over the network.
//
// A call waits while there is no leader, and is repeated if the leader changes before it answers.
// So a client needs only one member's address, and notices an election only as a delay. Inside PD,
// Cancelled means "ask the leader again". Clients never get it.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "pd/group/leader_state.h"
#include "pd/group/member_network.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace nokv::pd {

// A call of any type.
class RoutedCall {
 public:
  // Gets the status of an attempt. Returns true if this attempt answers the call.
  using EndAttempt = std::function<bool(const absl::Status&)>;

  virtual ~RoutedCall() = default;

  virtual void Serve(LeaderState& leader_state, EndAttempt end) = 0;
  virtual v1::ForwardedCall Encode() const = 0;
  virtual void Answer(const absl::StatusOr<std::string>& encoded) = 0;
};

template <typename Part, typename Request, typename Response>
class TypedCall final : public RoutedCall,
                        public std::enable_shared_from_this<TypedCall<Part, Request, Response>> {
 public:
  using Method = void (Part::*)(Request, Reply<Response>);

  TypedCall(Method method, Request request, Reply<Response> reply)
      : method_(method), request_(std::move(request)), reply_(std::move(reply)) {}

  void Serve(LeaderState& leader_state, EndAttempt end) override {
    leader_state.Serve(
        method_, request_,
        [self = this->shared_from_this(), end = std::move(end)](absl::StatusOr<Response> response) {
          if (end(response.status())) self->TakeReply()(std::move(response));
        });
  }

  v1::ForwardedCall Encode() const override {
    v1::ForwardedCall call;
    call.set_type(request_.GetTypeName());
    call.set_request(request_.SerializeAsString());
    return call;
  }

  void Answer(const absl::StatusOr<std::string>& encoded) override {
    if (!encoded.ok()) return TakeReply()(encoded.status());
    Response response;
    if (response.ParseFromString(*encoded)) return TakeReply()(std::move(response));
    TakeReply()(UnavailableError("the answer of PD's leader can't be decoded"));
  }

 private:
  // Other attempts may keep this object, but must not keep what the caller has put into the reply.
  Reply<Response> TakeReply() { return std::exchange(reply_, nullptr); }

  const Method method_;
  const Request request_;
  Reply<Response> reply_;
};

class Router {
 public:
  struct Target {
    std::shared_ptr<LeaderState> leader_state = {};
    std::string leader_address = {};  // Used if there is no `leader_state`.
    absl::Status refusal = {};        // If there is neither: OK lets calls wait.
  };

  // Both must outlive the router, and the network must be closed before the router is destroyed.
  Router(Clock& clock, MemberNetwork& network) : clock_(clock), network_(network) {}

  // Calls nobody. If the leader has changed, the next Tick() repeats all calls.
  void SetTarget(Target target);

  // Repeats the calls that wait, and fails those that have waited for too long.
  void Tick();

  template <typename Part, typename Request, typename Response>
  void Call(void (Part::*method)(Request, Reply<Response>), Request request,
            Reply<Response> reply) {
    Add(std::make_shared<TypedCall<Part, Request, Response>>(method, std::move(request),
                                                             std::move(reply)),
        Origin::kClient);
  }

  // Serves a call that another member has passed on. It is not passed on again, and doesn't wait.
  void ServeForwarded(const v1::ForwardedCall& call, Reply<std::string> reply);

 private:
  enum class Origin : uint8_t { kClient, kMember };
  enum class Place : uint8_t { kWaiting, kHere, kElsewhere };

  struct Pending {
    std::shared_ptr<RoutedCall> call = {};
    Origin origin = Origin::kClient;
    uint64_t deadline_nanos = 0;
    Place place = Place::kHere;
    uint64_t attempt = 0;
    absl::Status delay = {};  // Why the last attempt has failed.
  };

  void Add(std::shared_ptr<RoutedCall> call, Origin origin);
  void Attempt(uint64_t id);
  bool End(uint64_t id, uint64_t attempt, const absl::Status& status);
  void Forward(const std::string& address, const std::shared_ptr<RoutedCall>& call,
               RoutedCall::EndAttempt end);

  Clock& clock_;
  MemberNetwork& network_;

  Mutex mutex_;
  Target target_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Pending> pending_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
