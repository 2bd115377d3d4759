// Carries the calls between PD's members over gRPC. README.md describes how it connects.
//
// Thread-safety: safe. `done` runs on the poller's thread. Close() and the destructor must not.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/grpc/credentials.h"
#include "lib/net/grpc/poller.h"
#include "pd/group/member_network.h"

#include <memory>
#include <string>

namespace nokv::pd {

class GrpcMemberNetwork final : public MemberNetwork {
 public:
  // `clock` must outlive the network.
  GrpcMemberNetwork(Clock& clock, std::shared_ptr<net::Poller> poller,
                    const net::Credentials& credentials = {});
  ~GrpcMemberNetwork() override;

  void Call(const std::string& address, v1::MemberRequest request, absl::Duration timeout,
            Done done) override;
  void Close() override;

 private:
  class Links;

  const std::shared_ptr<Links> links_;
};

}  // namespace nokv::pd
