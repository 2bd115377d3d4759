// A dialer with a loop of its own, for tests.
//
// Thread-safety: none.
#pragma once

#include "engine/base/call_results.h"
#include "lib/net/grpc/dialer.h"

namespace nokv::net {

class TestDialer {
 public:
  TestDialer(const std::string& address, const ChannelOptions& options)
      : dialer_(address, options, loop_) {}

  ~TestDialer() {
    dialer_.Close();
    loop_->Stop();
  }

  Connected Dial(absl::Duration timeout = absl::InfiniteDuration()) {
    const CallResults<Connected> result;
    dialer_.Dial(timeout, result.callback());
    return result.Await();
  }

  std::shared_ptr<grpc::Channel> Get() { return Dial().value(); }

 private:
  const std::shared_ptr<CompletionLoop> loop_ = std::make_shared<CompletionLoop>(Poller::OfCalls());
  Dialer dialer_;
};

}  // namespace nokv::net
