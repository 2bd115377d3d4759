#include "raftstore/store/probe/prober.h"

#include "pd/health_report.h"
#include "proto/pd.pb.h"

namespace nokv::store {
namespace {

constexpr uint64_t kProbeIntervalMs = 2'000;
constexpr uint64_t kProbeRetryMs = 200;
constexpr absl::Duration kProbeTimeout = absl::Seconds(3);
// This is longer than an election, and leaves time to report the failure within 15 s.
constexpr uint64_t kFailingMs = 8'000;
// Clients retry sooner. After a longer pause they have given up, or have found another leader.
constexpr uint64_t kStreakGapMs = 5'000;
constexpr size_t kStreaksMax = 1'024;
constexpr int kFailingRegionsShownMax = 16;

// Returns null if the command was not refused.
const errors::v1::RegionError* RefusalIn(const kv::v1::CommandResult& result) {
  if (result.prewrite().has_region_error()) return &result.prewrite().region_error();
  if (result.get().has_region_error()) return &result.get().region_error();
  if (result.batch_get().has_region_error()) return &result.batch_get().region_error();
  if (result.scan().has_region_error()) return &result.scan().region_error();
  return result.probe().has_region_error() ? &result.probe().region_error() : nullptr;
}

std::string FailureIn(const Prober::Result& result) {
  if (!result.ok()) return std::string(result.status().message());
  if (const errors::v1::RegionError* const refusal = RefusalIn(*result)) return refusal->message();
  return result->has_denied() ? result->denied().message() : result->unknown().message();
}

}  // namespace

void Prober::Streak::Add(const std::string& why, uint64_t now_ms) {
  if (count++ == 0) first_ms = now_ms;
  last_ms = now_ms;
  error = why.empty() ? "the answer is empty" : why.substr(0, pd::kFaultDetailBytesMax);
}

Prober::Request Prober::RequestOf(const kv::v1::Command& command) {
  if (command.has_prewrite()) {
    return {.region = command.prewrite().context().region_id(), .is_write = true};
  }
  if (command.has_get()) return {.region = command.get().context().region_id()};
  if (command.has_scan()) return {.region = command.scan().context().region_id()};
  return {.region = command.batch_get().context().region_id()};
}

Prober::Prober(const Ident& ident, Clock& clock, Send send)
    : ident_(ident), clock_(clock), send_(std::move(send)), worked_ms_(NowMs()) {}

void Prober::Tick() {
  {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    std::erase_if(streaks_, [now_ms](const auto& entry) {
      return now_ms > entry.second.last_ms + kStreakGapMs;
    });
    has_streaks_ = !streaks_.empty();
    if (has_served_.exchange(false)) serves_until_ms_ = now_ms + kStreakGapMs;
    if (has_written_.exchange(false)) NoteSuccessLocked();
    if (now_ms < due_ms_ || std::exchange(is_probing_, true)) return;
  }
  kv::v1::Command command;
  kv::v1::Context& context = *command.mutable_probe()->mutable_context();
  context.set_cluster_id(ident_.cluster_id);
  context.mutable_peer()->set_store_id(ident_.store_id);
  send_(std::move(command), kProbeTimeout, [this](const Result& result) { EndProbe(result); });
}

void Prober::EndProbe(const Result& result) {
  MutexLock lock(mutex_);
  is_probing_ = false;
  if (result.ok() && result->probe().timestamp() != 0) return NoteSuccessLocked();
  probes_.Add(FailureIn(result), NowMs());
  due_ms_ = probes_.last_ms + kProbeRetryMs;
}

void Prober::NoteSuccessLocked() {
  has_worked_ = true;
  worked_ms_ = NowMs();
  due_ms_ = worked_ms_ + kProbeIntervalMs;
  probes_ = {};
}

void Prober::NoteAnswer(const Request& request, const Result& result) {
  if (request.region == 0) return;
  const errors::v1::RegionError* const refusal = result.ok() ? RefusalIn(*result) : nullptr;
  if (result.ok() && refusal == nullptr) {
    has_served_.store(true, std::memory_order_relaxed);
    if (result->prewrite().has_done()) has_written_.store(true, std::memory_order_relaxed);
  }
  // Other refusals send the client elsewhere, are its own mistake, or have their own finding.
  const bool is_busy = refusal != nullptr && refusal->has_server_is_busy();
  const bool has_failed = is_busy || !result.ok();
  if (!has_failed && !has_streaks_) return;
  MutexLock lock(mutex_);
  if (!has_failed) {
    streaks_.erase(request);
    return;
  }
  const uint64_t now_ms = NowMs();
  // Under overload, a region with few requests may have bad luck for a long time.
  if (is_busy && !refusal->server_is_busy().is_brief() && now_ms < serves_until_ms_) return;
  if (streaks_.size() == kStreaksMax && !streaks_.contains(request)) return;
  streaks_[request].Add(FailureIn(result), now_ms);
  has_streaks_ = true;
}

void Prober::Fill(pd::v1::ProbeReport& report) {
  MutexLock lock(mutex_);
  report.set_has_worked(has_worked_);
  report.set_age_ms(NowMs() - worked_ms_);
  // One failure is not enough, because a pause of the process makes the running probe time out.
  if (probes_.count > 1 && report.age_ms() >= kFailingMs) report.set_failure(probes_.error);
  RegionId last = 0;
  for (const auto& [request, streak] : streaks_) {
    if (streak.last_ms < streak.first_ms + kFailingMs || request.region == last) continue;
    if (std::exchange(last, request.region) == 0) report.set_region_failure(streak.error);
    report.add_failing_region_ids(request.region);
    if (report.failing_region_ids_size() == kFailingRegionsShownMax) return;
  }
}

}  // namespace nokv::store
