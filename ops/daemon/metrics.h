// Creates Prometheus metric families from existing values, and writes them as text.
//
// Thread-safety: pure functions, except those about this process, which ask the system.
#pragma once

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::daemon {

// A histogram of durations. There is one count for each bound, and a last one for all longer
// durations.
struct Durations {
  std::vector<double> bounds_seconds;
  std::vector<uint64_t> counts;
  double sum_seconds = 0;
};

struct FamilyName {
  std::string name;
  std::string help;
};

using Labels = std::vector<prometheus::ClientMetric::Label>;

prometheus::MetricFamily CounterFamily(FamilyName name);
prometheus::MetricFamily GaugeFamily(FamilyName name);

void AddValue(prometheus::MetricFamily& family, double value, Labels labels = {});

prometheus::MetricFamily HistogramFamily(FamilyName name);

void AddDurations(prometheus::MetricFamily& family, const Durations& durations, Labels labels = {});

// These functions return a family with a single value and no labels.
prometheus::MetricFamily Counter(FamilyName name, double value);
prometheus::MetricFamily Gauge(FamilyName name, double value);

// Returns nokv_build_info, which has the version as a label.
prometheus::MetricFamily BuildInfo();

// Returns the process_* metrics: memory, CPU time, file descriptors and start time.
std::vector<prometheus::MetricFamily> ProcessMetrics();

// Returns the resident memory with the pages of mapped files, or 0 if it is not known.
uint64_t ProcessMemoryBytes();

std::string ToPrometheusText(const prometheus::Collectable& source);

}  // namespace nokv::daemon
