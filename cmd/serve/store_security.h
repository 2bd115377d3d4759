// The TLS and the users of a store's process, as the other parts need them.
//
// Thread-safety: safe, but only the main thread may start and stop the watch.
#pragma once

#include "cmd/serve/user_watch.h"
#include "lib/net/grpc/credentials.h"
#include "ops/daemon/problems.h"
#include "ops/daemon/security.h"
#include "pd/client/pd_client.h"
#include "proto/meta.pb.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve {

class StoreSecurity {
 public:
  explicit StoreSecurity(std::unique_ptr<daemon::Security> security)
      : security_(std::move(security)) {}

  daemon::Security& security() const { return *security_; }

  const users::Guard* guard() const { return &security_->guard(); }

  net::Credentials credentials() const { return {.certificates = guard()->certificates}; }

  // Reads the users at once. Call RefreshUsers() every second, and StopWatch() before `pd` ends.
  void WatchUsers(pd::PdClient& pd, Clock& clock);

  void RefreshUsers() { watch_->Refresh(); }

  void StopWatch() { watch_.reset(); }

  // Returns the state that PD gets with each heartbeat.
  meta::v1::ProcessSecurity Describe() const;

  // A store that can't admit clients is not ready. Users that are out of date are only a notice,
  // because PD's absence affects all stores alike.
  void AddProblems(std::vector<daemon::Problem>& problems,
                   std::vector<daemon::Problem>& notices) const;

  // Returns the texts of alarms for /readyz, which answers everybody. They may name keys.
  std::vector<std::string> ForEverybody(std::vector<std::string> alarms) const;

 private:
  bool requires_tls() const;

  const std::unique_ptr<daemon::Security> security_;
  std::optional<UserWatch> watch_;
};

}  // namespace nokv::serve
