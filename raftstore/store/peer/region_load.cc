#include "raftstore/store/peer/region_load.h"

#include <algorithm>
#include <cmath>

namespace nokv::store {
namespace {

// A key loses its weight with this time constant. So the counted keys are as old, on average, as
// those of the last 10 s.
constexpr double kLoadSeconds = 5;
constexpr uint64_t kLoadStepNanos = 100'000'000;
constexpr double kSamplesPerSecond = 16;
constexpr double kIdlePerSecond = 0.01;
constexpr double kNewsPerSecond = 100;

int CountLoadKeys(const kv::v1::Command& command) {
  if (command.has_get() || command.has_scan()) return 1;
  if (command.has_batch_get()) return command.batch_get().keys_size();
  return command.prewrite().mutations_size();
}

const std::string& LoadKeyAt(const kv::v1::Command& command, int position) {
  if (command.has_get()) return command.get().key();
  if (command.has_batch_get()) return command.batch_get().keys(position);
  if (!command.has_scan()) return command.prewrite().mutations(position).key();
  const kv::v1::ScanRequest& scan = command.scan();
  return scan.reverse() && !scan.end_key().empty() ? scan.end_key() : scan.start_key();
}

// Drops the samples outside the region. Returns the share of the others, or a half if there were
// none.
double KeepSamplesOf(const Region& region, std::vector<std::string>& samples) {
  if (samples.empty()) return 0.5;
  const auto before = static_cast<double>(samples.size());
  std::erase_if(samples, [&region](const std::string& key) { return !region.Contains(key); });
  return static_cast<double>(samples.size()) / before;
}

}  // namespace

void RegionLoad::Note(const kv::v1::Command& command, uint64_t now_nanos) {
  const int keys = CountLoadKeys(command);
  if (keys == 0) return;
  Age(now_nanos);
  (command.has_prewrite() ? writes_ : reads_) += keys / kLoadSeconds;
  MaybeSample(command, reads_ + writes_, sampled_keys_);
  if (command.has_prewrite()) MaybeSample(command, writes_, written_keys_);
}

void RegionLoad::MaybeSample(const kv::v1::Command& command, double per_second,
                             std::vector<std::string>& samples) {
  const int keys = CountLoadKeys(command);
  if (random_.NextDouble() * per_second >= kSamplesPerSecond * keys) return;
  if (samples.size() == kSamplesMax) samples.erase(samples.begin());
  const auto position = static_cast<int>(random_.Uniform(static_cast<uint64_t>(keys)));
  samples.push_back(LoadKeyAt(command, position).substr(0, kSampleBytesMax));
}

void RegionLoad::Age(uint64_t now_nanos) {
  if (now_nanos < aged_nanos_ + kLoadStepNanos) return;
  const double factor =
      std::exp(-static_cast<double>(now_nanos - aged_nanos_) / 1e9 / kLoadSeconds);
  aged_nanos_ = now_nanos;
  reads_ *= factor;
  writes_ *= factor;
  if (writes_ < kIdlePerSecond) {
    writes_ = 0;
    written_keys_ = std::vector<std::string>();
  }
  if (reads_ + writes_ < kIdlePerSecond) {
    reads_ = reported_ = 0;
    sampled_keys_ = std::vector<std::string>();
  }
}

void RegionLoad::Narrow(const Region& region) {
  const double all = (reads_ + writes_) * KeepSamplesOf(region, sampled_keys_);
  writes_ *= KeepSamplesOf(region, written_keys_);
  reads_ = std::clamp(all - writes_, 0.0, reads_);
}

bool RegionLoad::HasNews() const {
  const double high = std::max(reads_ + writes_, reported_);
  return high >= kNewsPerSecond && high >= 2 * std::min(reads_ + writes_, reported_);
}

}  // namespace nokv::store
