#include "ops/daemon/process_health.h"

#include "engine/base/control_groups.h"
#include "engine/base/health_text.h"
#include "engine/base/port_state.h"
#include "ops/daemon/metrics.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <optional>
#include <sstream>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr size_t kSamplesKept = 8;
constexpr int kSamplesWithoutDescriptors = 3;
constexpr absl::Duration kLateSample = absl::Milliseconds(50);
constexpr int kLateSamplesOfStarved = 6;
constexpr int kLateSamplesOfRecovered = 2;
constexpr double kStarvedCores = 0.08;
constexpr uint64_t kTinyQuotaMicros = 8'000;  // The same share of the usual period.

ProcessSamples::Quota CpuQuotaOfProcess() {
  using Quota = ProcessSamples::Quota;
  const uint64_t micros = ControlGroups::OfThisProcess().Limit({.version1_controller = "cpu",
                                                                .version1_name = "cpu.cfs_quota_us",
                                                                .version2_name = "cpu.max"});
  if (micros == UINT64_MAX) return Quota::kNone;
  return micros < kTinyQuotaMicros ? Quota::kTiny : Quota::kLarger;
}

// Returns how long this thread has waited for a free CPU since it began, if the system tells.
std::optional<absl::Duration> QueuedTimeOfThread() {
  std::FILE* const file = std::fopen("/proc/thread-self/schedstat", "re");
  if (file == nullptr) return std::nullopt;
  std::array<char, 64> text = {};
  std::istringstream numbers(
      std::string(text.data(), std::fread(text.data(), 1, text.size(), file)));
  std::fclose(file);
  int64_t run_nanos = 0;
  int64_t queued_nanos = 0;
  if (!(numbers >> run_nanos >> queued_nanos) || run_nanos == 0) return std::nullopt;
  return absl::Nanoseconds(queued_nanos);
}

bool LacksDescriptors() {
  if (PortState::IsAnyFull()) return true;
  const int descriptor = eventfd(0, EFD_CLOEXEC);
  if (descriptor < 0) return errno == EMFILE || errno == ENFILE;
  close(descriptor);
  return false;
}

absl::Duration CpuTimeOfProcess() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  return absl::DurationFromTimeval(used.ru_utime) + absl::DurationFromTimeval(used.ru_stime);
}

bool HaveExpired(const tls::Certificates* certificates, uint64_t now_ms) {
  if (certificates == nullptr) return false;
  const std::shared_ptr<const tls::Material> material = certificates->Current();
  const auto is_past = [now_ms](uint64_t end_ms) { return end_ms != 0 && end_ms < now_ms; };
  return is_past(material->certificate_expiry_ms) || is_past(material->authority_expiry_ms);
}

}  // namespace

ProcessSamples::ProcessSamples(std::function<Quota()> quota) : quota_(std::move(quota)) {}

HealthFaults ProcessSamples::Add(const Sample& sample) {
  samples_.push_back(sample);
  if (samples_.size() > kSamplesKept) samples_.pop_front();
  int late = 0;
  int stopped = 0;
  int without_descriptors = 0;
  absl::Duration time;
  absl::Duration cpu;
  for (const Sample& kept : samples_) {
    late += kept.delay >= kLateSample ? 1 : 0;
    stopped += kept.delay - kept.queued >= kLateSample ? 1 : 0;
    without_descriptors += kept.lacks_descriptors ? 1 : 0;
    time += kPause + kept.delay;
    cpu += kept.cpu;
  }
  lacks_descriptors_ = without_descriptors >= (lacks_descriptors_ ? 1 : kSamplesWithoutDescriptors);
  if (is_starved_) {
    // A process that has handed over its work is on time again, but only until the work returns.
    is_starved_ = cpu < 2 * kStarvedCores * time &&
                  (stopped > kLateSamplesOfRecovered || quota_() == Quota::kTiny);
  } else if (cpu < kStarvedCores * time && late >= kLateSamplesOfStarved) {
    // Other work on a busy machine, or within a larger quota, delays an idle process too.
    const Quota quota = quota_();
    is_starved_ =
        quota == Quota::kTiny || (quota == Quota::kNone && stopped >= kLateSamplesOfStarved);
  }

  HealthFaults faults;
  if (lacks_descriptors_) {
    faults.push_back({HealthCause::kNotAccepting, "it has no file descriptors left for clients"});
  }
  if (sample.is_certificate_expired) faults.push_back({HealthCause::kCertificateExpired});
  if (is_starved_) faults.push_back({HealthCause::kCpuStarved});
  return faults;
}

ProcessHealth::ProcessHealth(Clock& clock, std::shared_ptr<tls::Certificates> certificates,
                             std::shared_ptr<tls::Certificates> redis_certificates)
    : clock_(clock),
      certificates_(std::move(certificates)),
      redis_certificates_(std::move(redis_certificates)),
      samples_(CpuQuotaOfProcess),
      sampled_nanos_(clock.MonotonicNanos()),
      cpu_(CpuTimeOfProcess()),
      sampler_(ProcessSamples::kPause, [this] { TakeSample(); }) {}

void ProcessHealth::TakeSample() {
  const absl::Duration slept = absl::Nanoseconds(clock_.MonotonicNanos() - sampled_nanos_);
  const std::optional<absl::Duration> queued = QueuedTimeOfThread();
  const absl::Duration cpu = CpuTimeOfProcess();
  HealthFaults faults = samples_.Add(
      {.delay = slept - ProcessSamples::kPause,
       .queued = queued ? *queued - std::exchange(queued_, *queued) : slept,
       .cpu = cpu - std::exchange(cpu_, cpu),
       .lacks_descriptors = LacksDescriptors(),
       .is_certificate_expired = HaveExpired(certificates_.get(), clock_.WallMillis()) ||
                                 HaveExpired(redis_certificates_.get(), clock_.WallMillis())});
  sampled_nanos_ = clock_.MonotonicNanos();
  MutexLock lock(mutex_);
  faults_ = std::move(faults);
}

HealthFaults ProcessHealth::faults() const {
  MutexLock lock(mutex_);
  return faults_;
}

prometheus::MetricFamily HealthMetric(const HealthFaults& faults) {
  prometheus::MetricFamily family =
      GaugeFamily({"nokv_health_fault", "1 while this fault keeps the process from its work."});
  for (const HealthCauseText& text : kHealthCauses) {
    AddValue(family, HasFault(faults, text.cause) ? 1 : 0, {{"cause", std::string(text.name)}});
  }
  return family;
}

}  // namespace nokv::daemon
