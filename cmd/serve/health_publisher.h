// Keeps the store's latest overview, and passes its health on: to /readyz, grpc.health.v1 and the
// log, and to PD if the store's loop can't. raftstore/store/health/README.md has the rules.
//
// Thread-safety: safe.
#pragma once

#include "cmd/serve/overview.h"
#include "cmd/serve/store_security.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "ops/daemon/problems.h"
#include "ops/daemon/process_health.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "raftstore/store/health/failure_reporter.h"

#include <memory>
#include <string>

namespace nokv::serve {

class HealthPublisher {
 public:
  // `protection` and `clock` must outlive this object.
  HealthPublisher(const StoreSecurity& store_security, std::string pd_address, Clock& clock);

  // These two are dependencies of the store.
  HealthFaults process_faults() const { return process_.faults(); }

  store::FailureReporter& failure_reporter() { return failure_reporter_; }

  void Take(const store::Report& report);
  std::shared_ptr<const Overview> LatestOverview();

  // Logs the problems that have begun or ended.
  void WatchProblems();

  // Call as store::FailureReporter::Look() says. After a failure of the loop it waits for PD, for a
  // second at most.
  void ReportLoopFailure(const pd::GrpcPdClient& pd);

  // The verdict and the further lines of /readyz.
  absl::Status CheckReady();
  std::string Details();

 private:
  const StoreSecurity& store_security_;
  const std::string pd_address_;
  Clock& clock_;
  daemon::ProcessHealth process_;
  store::FailureReporter failure_reporter_;
  daemon::Problems problems_;
  daemon::Problems notices_;

  Mutex mutex_;
  std::shared_ptr<const Overview> overview_ ABSL_GUARDED_BY(mutex_) = std::make_shared<Overview>();
};

}  // namespace nokv::serve
