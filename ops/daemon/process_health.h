// Finds the faults that any daemon can have: no descriptors, an expired certificate, too little
// CPU.
//
// Thread-safety: ProcessHealth is safe. ProcessSamples has none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/health.h"
#include "engine/base/mutex.h"
#include "engine/base/periodic_call.h"
#include "lib/net/tls/certificates.h"

#include <absl/time/time.h>
#include <prometheus/metric_family.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

namespace nokv::daemon {

// Judges the last samples of a process. README.md has the rules.
class ProcessSamples {
 public:
  // A throttled thread wakes when a cgroup's period of 100 ms begins. With this pause, its next
  // sample is due 20 ms into a period, when a starved process has used its quota.
  static constexpr absl::Duration kPause = absl::Milliseconds(520);

  struct Sample {
    absl::Duration delay = {};   // How much longer than kPause the sampling thread has slept.
    absl::Duration queued = {};  // The part of `delay` in which it has waited for a free CPU.
    absl::Duration cpu = {};     // The CPU time of the process since the last sample.
    bool lacks_descriptors = false;
    bool is_certificate_expired = false;
  };

  enum class Quota : uint8_t { kNone, kTiny, kLarger };

  // `quota` tells the CPU limit of the cgroup. It is called only for a process that seems starved.
  explicit ProcessSamples(std::function<Quota()> quota);

  HealthFaults Add(const Sample& sample);

 private:
  const std::function<Quota()> quota_;
  std::deque<Sample> samples_;
  bool lacks_descriptors_ = false;
  bool is_starved_ = false;
};

// Samples this process on a thread of its own.
class ProcessHealth {
 public:
  // `certificates` is null without TLS. Only a gateway may have `redis_certificates`.
  ProcessHealth(Clock& clock, std::shared_ptr<tls::Certificates> certificates,
                std::shared_ptr<tls::Certificates> redis_certificates = nullptr);

  // Makes no system call. The details don't change while a fault lasts.
  HealthFaults faults() const;

 private:
  void TakeSample();

  Clock& clock_;
  const std::shared_ptr<tls::Certificates> certificates_;
  const std::shared_ptr<tls::Certificates> redis_certificates_;

  // These four belong to the thread.
  ProcessSamples samples_;
  uint64_t sampled_nanos_;
  absl::Duration cpu_;
  absl::Duration queued_;

  mutable Mutex mutex_;
  HealthFaults faults_ ABSL_GUARDED_BY(mutex_);

  PeriodicCall sampler_;  // Destroyed first, because it uses the other members.
};

// Returns nokv_health_fault, with 0 or 1 for each cause.
prometheus::MetricFamily HealthMetric(const HealthFaults& faults);

}  // namespace nokv::daemon
