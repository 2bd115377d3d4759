#include "ops/daemon/metrics.h"

#include "engine/base/clock.h"
#include "ops/daemon/allocator.h"

#include <prometheus/text_serializer.h>

#include <cstdio>
#include <dirent.h>
#include <limits>
#include <sys/resource.h>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

double CpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

// Time at which static variables were initialised. This is close enough to the start of the
// process.
const double kStartSeconds = static_cast<double>(SystemClock().WallMillis()) * 1e-3;

double DescriptorsMax() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<double>(limit.rlim_cur);
}

double OpenDescriptors() {
  DIR* const directory = opendir("/proc/self/fd");
  if (directory == nullptr) return 0;
  int count = -3;  // Don't count `directory` itself, "." and "..".
  while (readdir(directory) != nullptr) ++count;
  closedir(directory);
  return count;
}

}  // namespace

prometheus::MetricFamily CounterFamily(FamilyName name) {
  return {std::move(name.name), std::move(name.help), prometheus::MetricType::Counter, {}};
}

prometheus::MetricFamily GaugeFamily(FamilyName name) {
  return {std::move(name.name), std::move(name.help), prometheus::MetricType::Gauge, {}};
}

void AddValue(prometheus::MetricFamily& family, double value, Labels labels) {
  prometheus::ClientMetric& metric = family.metric.emplace_back();
  metric.label = std::move(labels);
  if (family.type == prometheus::MetricType::Counter) {
    metric.counter.value = value;
  } else {
    metric.gauge.value = value;
  }
}

prometheus::MetricFamily HistogramFamily(FamilyName name) {
  return {std::move(name.name), std::move(name.help), prometheus::MetricType::Histogram, {}};
}

void AddDurations(prometheus::MetricFamily& family, const Durations& durations, Labels labels) {
  prometheus::ClientMetric& metric = family.metric.emplace_back();
  metric.label = std::move(labels);
  uint64_t count = 0;
  for (size_t i = 0; i < durations.counts.size(); ++i) {
    count += durations.counts[i];
    const bool is_last = i == durations.bounds_seconds.size();
    metric.histogram.bucket.push_back({.cumulative_count = count,
                                       .upper_bound = is_last
                                                          ? std::numeric_limits<double>::infinity()
                                                          : durations.bounds_seconds[i]});
  }
  metric.histogram.sample_count = count;
  metric.histogram.sample_sum = durations.sum_seconds;
}

prometheus::MetricFamily Counter(FamilyName name, double value) {
  prometheus::MetricFamily family = CounterFamily(std::move(name));
  AddValue(family, value);
  return family;
}

prometheus::MetricFamily Gauge(FamilyName name, double value) {
  prometheus::MetricFamily family = GaugeFamily(std::move(name));
  AddValue(family, value);
  return family;
}

prometheus::MetricFamily BuildInfo() {
  prometheus::MetricFamily family = GaugeFamily({"nokv_build_info", "Always 1"});
  AddValue(family, 1, {{"version", NOKV_VERSION}});
  return family;
}

std::vector<prometheus::MetricFamily> ProcessMetrics() {
  return {
      Counter({"process_cpu_seconds_total", "CPU time of the process"}, CpuSeconds()),
      Gauge({"process_resident_memory_bytes", "Memory of the process"},
            static_cast<double>(ProcessMemoryBytes())),
      Gauge({"process_open_fds", "Open file descriptors"}, OpenDescriptors()),
      Gauge({"process_max_fds", "File descriptors that the process may open"}, DescriptorsMax()),
      Gauge({"process_start_time_seconds", "Start of the process since the Unix epoch"},
            kStartSeconds),
  };
}

uint64_t ProcessMemoryBytes() { return ReadResidentMemory().bytes; }

std::string ToPrometheusText(const prometheus::Collectable& source) {
  return prometheus::TextSerializer().Serialize(source.Collect());
}

}  // namespace nokv::daemon
