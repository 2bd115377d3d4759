#include "raftstore/rpc/kv_service.h"

#include "raftstore/rpc/kv_call.h"
#include "raftstore/rpc/kv_core.h"
#include "raftstore/rpc/kv_stream.h"

#include <utility>

namespace nokv::rpc {

KvService::KvService(KvHandler& handler, Clock& clock, const KvLimits& limits,
                     net::Authorizer authorizer)
    : core_(new KvCore{
          .handler = handler, .clock = clock, .limits = limits, .authorizer = authorizer}) {}

KvService::~KvService() = default;

grpc::Service& KvService::service() { return core_->calls; }

void KvService::Start(std::shared_ptr<net::CompletionLoop> loop,
                      grpc::ServerCompletionQueue* queue) {
  core_->loop = std::move(loop);
  core_->queue = queue;
  core_->requests.emplace(core_->limits.requests, core_->clock, core_->loop);
  core_->batches = net::NewMemoryQueue(core_->limits.requests, core_->clock, core_->loop);
  KvStream::AcceptNext(core_);
  AcceptKvCalls(core_);
}

}  // namespace nokv::rpc
