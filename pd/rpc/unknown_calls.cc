#include "pd/rpc/unknown_calls.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::pd {
namespace {

constexpr int kStoresNamedMax = 5;

std::string AdviceFor(const v1::StatusResponse& status) {
  std::string text =
      "this is the address of PD, which serves no transactions; call a store instead";
  if (status.stores().empty()) return text + "; `nokv status` lists their addresses";
  for (int i = 0; i < std::min(status.stores_size(), kStoresNamedMax); ++i) {
    text.append(i == 0 ? ": " : ", ").append(status.stores(i).store().address());
  }
  return text;
}

class UnknownCall final : public std::enable_shared_from_this<UnknownCall> {
 public:
  explicit UnknownCall(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  void Accept() {
    void* const tag = accept_.Begin(core_->loop, shared_from_this());
    if (tag == nullptr) return;
    core_->unknown_calls.RequestCall(&context_, &stream_, core_->queue, core_->queue, tag);
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    AcceptUnknownCalls(core_);
    if (!context_.method().starts_with("/nokv.txn.")) return Finish("");
    if (!core_->store_lookups.Enter().ok()) return Finish(AdviceFor({}));
    core_->authorizer.Admit(context_, "nokv.txn.v1.Transactions/GetCluster", core_->loop,
                            [self = shared_from_this()](absl::StatusOr<net::Pass> pass) {
                              self->OnDecided(std::move(pass));
                            });
  }

  void OnDecided(absl::StatusOr<net::Pass> pass) {
    const auto reply = [self =
                            shared_from_this()](const absl::StatusOr<v1::StatusResponse>& status) {
      self->core_->store_lookups.Leave();
      self->Finish(AdviceFor(status.value_or(v1::StatusResponse())));
    };
    const absl::Status admitted = pass.ok() ? Readmit(core_->member, *pass) : pass.status();
    admitted.ok() ? core_->member.Call(&Service::GetStatus, {}, reply) : reply(admitted);
  }

  void Finish(const std::string& message) {
    void* const tag = finish_.Begin(core_->loop, shared_from_this());
    if (tag != nullptr) stream_.Finish({grpc::StatusCode::UNIMPLEMENTED, message}, tag);
  }

  void OnFinished(bool) {}

  const std::shared_ptr<Core> core_;
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  net::Step<UnknownCall> accept_{&UnknownCall::OnAccepted};
  net::Step<UnknownCall> finish_{&UnknownCall::OnFinished};
};

}  // namespace

void AcceptUnknownCalls(const std::shared_ptr<Core>& core) {
  std::make_shared<UnknownCall>(core)->Accept();
}

}  // namespace nokv::pd
