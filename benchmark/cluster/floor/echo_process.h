// A child process that runs an echo server. It ends with this object, or with its parent.
//
// Thread-safety: none.
#pragma once

#include "benchmark/cluster/floor/probe.h"

#include <sys/types.h>

namespace nokv::bench {

class EchoProcess {
 public:
  // Forks, so the caller must not have started a thread or used gRPC yet.
  static absl::StatusOr<std::unique_ptr<EchoProcess>> Start(absl::Status (*serve)(Announce));

  explicit EchoProcess(pid_t id) : id_(id) {}

  EchoProcess(const EchoProcess&) = delete;
  EchoProcess& operator=(const EchoProcess&) = delete;
  ~EchoProcess();

  pid_t id() const { return id_; }

  int port() const { return port_; }

 private:
  const pid_t id_;
  int port_ = 0;
};

}  // namespace nokv::bench
