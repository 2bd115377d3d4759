// Keeps one connection to an address, and makes a new one when it is needed.
//
// Each attempt runs Connect() on a thread of its own, so callers may hold locks. It uses the IP
// address and the certificates of its moment. Callers share the running attempt. After a failure
// they get its error until a pause is over.
//
// Thread-safety: safe, and no call blocks. Close or destroy the dialer before its loop stops.
#pragma once

#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/connect.h"

#include <absl/time/time.h>

#include <functional>
#include <memory>
#include <string>

namespace nokv::net {

class Dialer {
 public:
  using Done = std::function<void(const Connected&)>;

  Dialer(std::string address, ChannelOptions options, std::shared_ptr<CompletionLoop> loop);
  ~Dialer();

  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  const std::string& address() const;

  // Null unless it is connected.
  std::shared_ptr<grpc::Channel> channel();

  // Calls `done` later, on the loop's thread: with a connected channel, with Unavailable, or with
  // DeadlineExceeded after `timeout`. Returns false instead if the loop is closed. The caller
  // limits the number of waiting callbacks.
  bool Dial(absl::Duration timeout, Done done);

  // Gives up the connection, for example because it is silent. Its calls go on.
  void Disconnect();

  // Waiting and later callbacks get Unavailable.
  void Close();

 private:
  class Core;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::net
