#include "cmd/serve/command_watch.h"

#include "percolator/client/routing/commands.h"

#include <utility>

namespace nokv::serve {

void CommandWatch::Submit(kv::v1::Command command, rpc::KvDone done) {
  // Calls of watchers wait on purpose, and would spoil the latencies.
  if (command.has_probe() || command.has_changes()) {
    return next_.Submit(std::move(command), std::move(done));
  }
  const CommandUse use = UseOf(command);
  const store::Prober::Request request = store::Prober::RequestOf(command);
  next_.Submit(std::move(command),
               [this, use, request, done = std::move(done), begun_nanos = clock_.MonotonicNanos()](
                   absl::StatusOr<kv::v1::CommandResult> result) {
                 Count(use, result, clock_.MonotonicNanos() - begun_nanos);
                 prober_.NoteAnswer(request, result);
                 done(std::move(result));
               });
}

void CommandWatch::Count(const CommandUse& use, const absl::StatusOr<kv::v1::CommandResult>& result,
                         uint64_t nanos) {
  const errors::v1::RegionError* const refusal =
      result.ok() ? client::RegionErrorOf(*result) : nullptr;
  const bool is_conflict = result.ok() && IsConflict(*result);
  MutexLock lock(mutex_);
  latencies_.Add(nanos);
  if (refusal != nullptr) {
    ++refusals_[refusal->reason_case()];
  } else {
    traffic_.Add(use, is_conflict, nanos);
  }
  if (!result.ok() || result->has_unknown()) ++unknown_outcomes_;
}

ClientTraffic CommandWatch::Traffic() const {
  MutexLock lock(mutex_);
  return traffic_;
}

CommandCounts CommandWatch::Get() const {
  const google::protobuf::OneofDescriptor& reasons =
      *errors::v1::RegionError::descriptor()->FindOneofByName("reason");
  MutexLock lock(mutex_);
  CommandCounts counts{.latencies = latencies_};
  for (int i = 0; i < reasons.field_count(); ++i) {
    const auto found = refusals_.find(reasons.field(i)->number());
    counts.errors[std::string(reasons.field(i)->name())] =
        found == refusals_.end() ? 0 : found->second;
  }
  const auto other = refusals_.find(errors::v1::RegionError::REASON_NOT_SET);
  counts.errors["not_served"] = other == refusals_.end() ? 0 : other->second;
  counts.errors["unknown_outcome"] = unknown_outcomes_;
  return counts;
}

}  // namespace nokv::serve
