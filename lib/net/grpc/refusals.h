// Finds out whether connections fail because of TLS, and why. gRPC says only "failed to connect".
//
// After a failure, a thread makes a handshake of its own with the server, at most once a second for
// each address, and never if the server was unreachable. It logs a refusal with Warn(). The thread
// exists only from the first such failure on.
//
// Thread-safety: safe. No call blocks, but the destructor waits up to 2 s for a running handshake.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "lib/net/grpc/credentials.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <thread>

namespace nokv::tls {
struct Material;
}

namespace nokv::net {

// True if a server has not begun a call because too many passwords wait for their check.
bool IsAuthBusy(const absl::Status& status);

class Refusals {
 public:
  explicit Refusals(const Credentials& credentials);
  ~Refusals();

  // Call this when a call or a stream has failed. Returns Known(address) if that is an error and
  // `failure` is Unavailable, and otherwise `failure`. So the first failures stay unexplained.
  absl::Status Explain(const std::string& address, const absl::Status& failure);

  // Unauthenticated with the cause if a handshake of the last seconds was refused, and the
  // certificates have not changed since. Otherwise OK.
  absl::Status Known(const std::string& address);

 private:
  struct Finding {
    bool is_wanted = false;
    uint64_t at_nanos = 0;
    std::shared_ptr<const tls::Material> material = {};
    absl::Status refusal = {};
  };

  void Run();

  const std::shared_ptr<tls::Certificates> certificates_;  // Null for plain text.

  Mutex mutex_;
  CondVar changed_;
  bool is_stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, Finding> findings_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::string> wanted_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace nokv::net
