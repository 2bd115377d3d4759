// A unary call on a server, from its acceptance to the reply. The request is read only after the
// call is admitted.
//
// `Core` holds what the calls of one service share:
//   calls            a StreamedService,
//   loop, or loops   which serve it,
//   calls_under_way  an atomic counter,
//   CheckRoom()      OK, or why one more call can't be accepted,
//   authorizer       an Authorizer, which admits each call before its handler runs.
// These are optional:
//   auth_slots       AuthSlots. Without them, calls that authenticate may use all of the room.
//   user_calls       a UserRoom. Without it, ordinary users may use all of the room.
//   Refusal(status)  returns the answer to a call that is not admitted: a status or a response.
//   NoteEnd(method, code)  learns how each call has ended.
//
// Thread-safety: steps run on the loop's thread; Answer() may be called from any.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/request_reader.h"
#include "lib/net/grpc/streamed_service.h"

#include <atomic>
#include <cstddef>
#include <functional>
#include <grpcpp/completion_queue.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv::net {

// Limits one kind of calls to a part of a service's room.
class Room {
 public:
  // `crowd` is a constant that follows the limit in the error.
  Room(size_t calls_max, std::string_view crowd) : calls_max_(calls_max), crowd_(crowd) {}

  // Call Leave() once after a success.
  absl::Status Enter() {
    if (++calls_ <= calls_max_) return absl::OkStatus();
    Leave();
    return UnavailableError("{} {}; try again", calls_max_, crowd_);
  }

  void Leave() { --calls_; }

 private:
  const size_t calls_max_;
  const std::string_view crowd_;
  std::atomic<size_t> calls_ = 0;
};

// Limits the calls that wait for the hash of a password, which anybody can make. The hash of a
// refused call is still computed, so the next attempt with a right password doesn't wait.
class AuthSlots : public Room {
 public:
  explicit AuthSlots(size_t calls_max)
      : Room(calls_max, "calls already wait for the check of a password") {}
};

// Limits the calls of ordinary users, so that nodes and administrators always find room.
class UserRoom : public Room {
 public:
  explicit UserRoom(size_t calls_max) : Room(calls_max, "calls of users are in progress") {}
};

template <typename Core, typename Request, typename Response>
class UnaryCall final : public std::enable_shared_from_this<UnaryCall<Core, Request, Response>> {
 public:
  struct Method {
    std::string_view name = {};        // As in access_rules.h. The text must outlive the server.
    RequestQueue* requests = nullptr;  // A part of the core. Null for calls that must never wait.
    // Must answer the call, now or later.
    std::function<void(const std::shared_ptr<UnaryCall>&)> handle;
  };

  UnaryCall(std::shared_ptr<Core> core, std::shared_ptr<CompletionLoop> loop, const Method& method)
      : core_(std::move(core)), loop_(std::move(loop)), method_(method), stream_(&context_) {}

  ~UnaryCall() {
    LeaveRoom();
    if (is_counted_) --core_->calls_under_way;
  }

  // Accepts the next call, and then the one after it.
  static void AcceptNext(const std::shared_ptr<Core>& core, const Method& method) {
    if constexpr (requires { core->loops; }) {
      for (const auto& loop : core->loops) AcceptOn(core, loop, method);
    } else {
      AcceptOn(core, core->loop, method);
    }
  }

  const std::shared_ptr<CompletionLoop>& loop() const { return loop_; }

  const std::shared_ptr<Core>& core() const { return core_; }

  // The handler may move the request away.
  Request& request() { return request_; }

  grpc::ServerContext& context() { return context_; }

  RequestReader& reader() { return reader_; }

  // A call with several responses writes them here, and ends with Finish().
  grpc::ServerAsyncReaderWriter<Response, grpc::ByteBuffer>& stream() { return stream_; }

  // The caller, as it was admitted.
  Pass& pass() { return pass_; }

  // True once the client has cancelled the call or is gone, the deadline has passed, or the reply
  // was sent: the remaining work can be skipped.
  const std::atomic<bool>& is_over() const { return is_over_; }

  // Keeps `held` alive until the client has received the reply, or is gone. Call it before
  // Answer().
  void Keep(std::shared_ptr<void> held) { held_ = std::move(held); }

  // Call this or Finish() once.
  void Answer(const absl::StatusOr<Response>& answer) {
    if (!answer.ok()) return Finish(answer.status());
    void* const tag = BeginFinish(absl::StatusCode::kOk);
    if (tag != nullptr) stream_.WriteAndFinish(*answer, {}, grpc::Status::OK, tag);
  }

  void Finish(const absl::Status& status) {
    if (void* const tag = BeginFinish(status.code())) stream_.Finish(ToGrpc(status), tag);
  }

 private:
  static void AcceptOn(const std::shared_ptr<Core>& core,
                       const std::shared_ptr<CompletionLoop>& loop, const Method& method) {
    const auto call = std::make_shared<UnaryCall>(core, loop, method);
    void* const tag = call->accept_.Begin(loop, call);
    if (tag == nullptr) return;
    call->context_.AsyncNotifyWhenDone(call->end_.tag());
    core->calls.Accept(method.name, &call->context_, &call->stream_, loop->server_queue(), tag);
  }

  void* BeginFinish([[maybe_unused]] absl::StatusCode code) {
    if constexpr (requires { &Core::NoteEnd; }) core_->NoteEnd(method_.name, code);
    reader_.Release();
    return finish_.Begin(loop_, this->shared_from_this());
  }

  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    end_.Expect(loop_, this->shared_from_this());
    AcceptOn(core_, loop_, method_);
    if (const absl::Status room = core_->CheckRoom(); !room.ok()) return Answer(room);
    is_counted_ = true;
    ++core_->calls_under_way;
    // `end_` keeps the call alive. If the client gives up, the call stops waiting at once.
    core_->authorizer.Admit(context_, method_.name, loop_,
                            [weak = this->weak_from_this()](absl::StatusOr<Pass> pass) {
                              if (const auto call = weak.lock()) call->OnDecided(std::move(pass));
                            });
    if constexpr (requires { core_->auth_slots; }) {
      if (is_decided_) return;
      if (const absl::Status room = Enter(core_->auth_slots); !room.ok()) OnDecided(room);
    }
  }

  void OnDecided(absl::StatusOr<Pass> pass) {
    if (std::exchange(is_decided_, true)) return;
    LeaveRoom();
    if constexpr (requires { core_->user_calls; }) {
      if (pass.ok() && pass->caller().is_restricted()) {
        if (const absl::Status room = Enter(core_->user_calls); !room.ok()) pass = room;
      }
    }
    if (!pass.ok()) return Refuse(pass.status());
    pass_ = *std::move(pass);
    reader_.Read(this->shared_from_this(), loop_, method_.requests,
                 [this](const absl::Status& status) { OnRead(status); });
  }

  void OnRead(absl::Status status) {
    // The client decides when its request arrives, and may have lost permissions by then.
    if (status.ok()) status = pass_.Renew();
    if (status.ok()) status = reader_.Parse(&request_);
    if (!status.ok()) return Refuse(status);
    method_.handle(this->shared_from_this());
  }

  void Refuse(const absl::Status& status) {
    is_counted_ = false;
    --core_->calls_under_way;
    if constexpr (requires { core_->Refusal(status); }) {
      Answer(core_->Refusal(status));
    } else {
      Answer(status);
    }
  }

  absl::Status Enter(Room& room) {
    RETURN_IF_ERROR(room.Enter());
    room_ = &room;
    return absl::OkStatus();
  }

  void LeaveRoom() {
    if (room_ != nullptr) std::exchange(room_, nullptr)->Leave();
  }

  void OnFinished(bool) { held_.reset(); }

  void OnEnded(bool) { is_over_ = true; }

  const std::shared_ptr<Core> core_;
  const std::shared_ptr<CompletionLoop> loop_;
  const Method method_;
  bool is_counted_ = false;
  bool is_decided_ = false;
  Room* room_ = nullptr;  // The call has a place there.
  Pass pass_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<Response, grpc::ByteBuffer> stream_;
  RequestReader reader_{context_, stream_};
  Request request_;
  std::atomic<bool> is_over_ = false;
  std::shared_ptr<void> held_;

  Step<UnaryCall> accept_{&UnaryCall::OnAccepted};
  Step<UnaryCall> finish_{&UnaryCall::OnFinished};
  Step<UnaryCall> end_{&UnaryCall::OnEnded};
};

}  // namespace nokv::net
