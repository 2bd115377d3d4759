// The gRPC service nokv.raft.v1.RegionCopies, through which other stores copy regions from this
// one.
//
// It checks each request and passes it to the store. The limits bound the number of calls, and the
// memory for responses that other stores have not received yet. Above a limit the status is
// ResourceExhausted, and the other store tries again later.
//
// Thread-safety: call Start() once. Then the loop's thread serves the calls, and the handler may
// answer on any thread.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/hosted_service.h"
#include "raftstore/rpc/copy_request.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::rpc {

// Answers a request of this cluster. Must not block. Calls `done` at most once, on any thread. The
// thread that calls `done` also encodes the response.
using CopyHandler = std::function<void(raft::v1::CopyRequest request, CopyDone done)>;

struct CopyLimits {
  size_t calls_max = 64;
  uint64_t response_bytes_max = 128ull << 20;  // Responses that were not received yet.
  // If more than half of `response_bytes_max` is used, a call ends when the other store has not
  // received its response within this time.
  absl::Duration taking_time_max = absl::Seconds(30);
};

struct CopyCore;

class CopyService final : public net::HostedService {
 public:
  CopyService(uint64_t cluster_id, CopyHandler handler, Clock& clock, const CopyLimits& limits = {},
              net::Authorizer authorizer = {});
  ~CopyService() override;

  std::string name() const override;
  grpc::Service& service() override;
  size_t message_bytes_max() const override;
  void Start(const net::Loops& loops) override;

 private:
  const std::shared_ptr<CopyCore> core_;
};

}  // namespace nokv::rpc
