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

void KvService::Start(const net::Loops& loops) {
  core_->loops = loops;
  core_->requests.emplace(core_->limits.requests, core_->clock, loops.front());
  core_->batches = net::NewMemoryQueue(core_->limits.requests, core_->clock, loops.front());
  for (const auto& loop : loops) KvStream::AcceptNext(core_, loop);
  AcceptKvCalls(core_);
}

}  // namespace nokv::rpc
