// A dialer with a loop of its own, for tests.
//
// Thread-safety: none.
#pragma once

#include "lib/net/grpc/dialer.h"

#include <future>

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
    const auto result = std::make_shared<std::promise<Connected>>();
    dialer_.Dial(timeout, [result](const Connected& channel) { result->set_value(channel); });
    return result->get_future().get();
  }

  std::shared_ptr<grpc::Channel> Get() { return Dial().value(); }

 private:
  const std::shared_ptr<CompletionLoop> loop_ = std::make_shared<CompletionLoop>(Poller::OfCalls());
  Dialer dialer_;
};

}  // namespace nokv::net
