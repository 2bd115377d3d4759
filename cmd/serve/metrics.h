// A store's metrics for Prometheus, and the same values as JSON.
//
// Thread-safety: safe, because all sources may be read from any thread.
#pragma once

#include "cmd/serve/command_watch.h"
#include "cmd/serve/overview.h"
#include "engine/db.h"
#include "ops/daemon/scrub.h"
#include "ops/daemon/security.h"
#include "percolator/service/transaction_service.h"
#include "raftstore/transport/transport.h"

#include <prometheus/collectable.h>

#include <functional>
#include <string>
#include <vector>

namespace nokv::serve {

// All references must outlive the Metrics.
struct Sources {
  std::function<Overview()> overview;  // Returns the latest one.
  const CommandWatch& commands;
  const txn::TransactionService& transactions;
  transport::Transport& transport;
  DB& db;
  const daemon::Security& security;
  const daemon::Scrub& scrub;
};

class Metrics final : public prometheus::Collectable {
 public:
  explicit Metrics(const Sources& sources) : sources_(sources) {}

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Returns the JSON for /debug/vars.
  std::string ToJson() const { return MakeJson(/*has_keys=*/true); }

  std::string ToJsonWithoutKeys() const { return MakeJson(/*has_keys=*/false); }

 private:
  std::string MakeJson(bool has_keys) const;

  const Sources sources_;
};

}  // namespace nokv::serve
