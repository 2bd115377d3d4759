// Counts the commands of all clients, with their durations and errors. Shows their
// answers to the prober, whose probes don't count.
//
// Thread-safety: safe.
#pragma once

#include "cmd/serve/client_traffic.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/store/probe/prober.h"
#include "raftstore/store/runtime/latencies.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace nokv::serve {

struct CommandCounts {
  store::Latencies latencies = {};
  // Number of errors for each cause. The cause is the reason of a RegionError, such as "disk_full".
  // It is "not_served" for a RegionError without a reason, and "unknown_outcome" if the result is
  // an error status or says that the outcome is unknown.
  std::map<std::string, uint64_t> errors = {};
};

class CommandWatch final : public rpc::KvHandler {
 public:
  // Passes all commands to `next`. `next` and `clock` must outlive all replies.
  CommandWatch(rpc::KvHandler& next, Clock& clock, const store::Ident& ident,
               store::Prober::Send send)
      : next_(next), clock_(clock), prober_(ident, clock, std::move(send)) {}

  void Submit(kv::v1::Command command, rpc::KvDone done) override;

  // Includes causes that have not occurred, with a count of 0. So each time series exists before
  // its first error.
  CommandCounts Get() const;

  ClientTraffic Traffic() const;

  store::Prober& prober() { return prober_; }

 private:
  void Count(const CommandUse& use, const absl::StatusOr<kv::v1::CommandResult>& result,
             uint64_t nanos);

  rpc::KvHandler& next_;
  Clock& clock_;
  store::Prober prober_;

  mutable Mutex mutex_;
  store::Latencies latencies_ ABSL_GUARDED_BY(mutex_);
  ClientTraffic traffic_ ABSL_GUARDED_BY(mutex_);
  std::map<int, uint64_t> refusals_ ABSL_GUARDED_BY(mutex_);  // Key: field number of the reason.
  uint64_t unknown_outcomes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::serve
