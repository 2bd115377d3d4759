// A stream of the service Pd. It reads a request, writes the response, and then reads the next
// request.
//
// Because of this order, a client that sends requests without reading responses is stopped by flow
// control. If a request fails, the stream ends with its status. The caller's permission is checked
// again for each request.
//
// Thread-safety: steps run on the loop's thread. The member may answer on any thread. The next
// step begins only after that.
#pragma once

#include "lib/net/grpc/channel.h"
#include "pd/rpc/core.h"

#include <functional>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv::pd {

template <typename Request, typename Response>
class StreamCall final : public std::enable_shared_from_this<StreamCall<Request, Response>> {
 public:
  using Stream = grpc::ServerAsyncReaderWriter<Response, Request>;
  using Handler = std::function<void(const net::Pass&, Request, Reply<Response>)>;

  struct Method {
    std::string_view name = {};          // As in access_rules.h.
    std::function<Handler(Core&)> open;  // Creates the handler of one stream.
  };

  StreamCall(std::shared_ptr<Core> core, const Method& method)
      : core_(std::move(core)), method_(method), stream_(&context_) {}

  ~StreamCall() {
    LeaveRoom();
    if (is_counted_) --core_->streams_open;
  }

  static void AcceptNext(const std::shared_ptr<Core>& core, const Method& method) {
    const auto call = std::make_shared<StreamCall>(core, method);
    void* const tag = call->accept_.Begin(core->loop, call);
    if (tag == nullptr) return;
    core->calls.Accept(method.name, &call->context_, &call->stream_, core->queue, tag);
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    AcceptNext(core_, method_);
    is_counted_ = true;
    if (++core_->streams_open > core_->limits.streams_max) {
      return Finish(UnavailableError("{} streams are open, and no more are accepted",
                                     core_->limits.streams_max));
    }
    core_->authorizer.Admit(context_, method_.name, core_->loop,
                            [self = this->shared_from_this()](absl::StatusOr<net::Pass> pass) {
                              self->OnDecided(std::move(pass));
                            });
    if (is_decided_) return;
    if (const absl::Status room = Enter(core_->auth_slots); !room.ok()) OnDecided(room);
  }

  void OnDecided(absl::StatusOr<net::Pass> pass) {
    if (std::exchange(is_decided_, true)) return;
    LeaveRoom();
    if (pass.ok() && pass->caller().is_restricted()) {
      if (const absl::Status room = Enter(core_->user_streams); !room.ok()) pass = room;
    }
    if (!pass.ok()) {
      is_counted_ = false;
      --core_->streams_open;
      return Finish(pass.status());
    }
    pass_ = *std::move(pass);
    handler_ = method_.open(*core_);
    Read();
  }

  absl::Status Enter(net::Room& room) {
    RETURN_IF_ERROR(room.Enter());
    room_ = &room;
    return absl::OkStatus();
  }

  void LeaveRoom() {
    if (room_ != nullptr) std::exchange(room_, nullptr)->Leave();
  }

  void Read() {
    void* const tag = read_.Begin(core_->loop, this->shared_from_this());
    if (tag != nullptr) stream_.Read(&request_, tag);
  }

  void OnRead(bool ok) {
    if (!ok) return Finish(absl::OkStatus());  // The client has finished or disconnected.
    if (const absl::Status status = Readmit(core_->member, pass_); !status.ok()) {
      return Finish(status);
    }
    handler_(pass_, std::move(request_),
             [self = this->shared_from_this()](absl::StatusOr<Response> answer) {
               self->Answer(std::move(answer));
             });
  }

  void Answer(absl::StatusOr<Response> answer) {
    if (!answer.ok()) return Finish(answer.status());
    void* const tag = write_.Begin(core_->loop, this->shared_from_this());
    if (tag != nullptr) stream_.Write(*answer, tag);
  }

  void OnWritten(bool ok) {
    if (!ok) return Finish(absl::OkStatus());
    Read();
  }

  void Finish(const absl::Status& status) {
    void* const tag = finish_.Begin(core_->loop, this->shared_from_this());
    if (tag != nullptr) stream_.Finish(net::ToGrpc(status), tag);
  }

  void OnFinished(bool) {}

  const std::shared_ptr<Core> core_;
  const Method method_;
  bool is_counted_ = false;
  bool is_decided_ = false;
  net::Room* room_ = nullptr;  // The stream has a place there.
  net::Pass pass_;
  grpc::ServerContext context_;
  Stream stream_;
  Handler handler_;
  Request request_;

  net::Step<StreamCall> accept_{&StreamCall::OnAccepted};
  net::Step<StreamCall> read_{&StreamCall::OnRead};
  net::Step<StreamCall> write_{&StreamCall::OnWritten};
  net::Step<StreamCall> finish_{&StreamCall::OnFinished};
};

}  // namespace nokv::pd
