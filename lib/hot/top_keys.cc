#include "lib/hot/top_keys.h"

#include <algorithm>
#include <cmath>

namespace nokv::hot {
namespace {

constexpr uint64_t kFadeStepNanos = 100'000'000;
constexpr double kOccurrencesMin = 0.25;  // A key with less has faded.
constexpr uint64_t kChanceSamplesMax = 3;

// Any key can be sampled a few times. But with the weight 1, nothing is left to chance.
double SureOccurrences(double weight, uint64_t samples) {
  return weight <= 1 || samples > kChanceSamplesMax ? weight : 0;
}

}  // namespace

double TopKeys::LeftAt(uint64_t now_nanos) const {
  const auto nanos = static_cast<double>(std::max(now_nanos, faded_nanos_) - faded_nanos_);
  return std::exp(-nanos / absl::ToDoubleNanoseconds(kMemory));
}

void TopKeys::Add(const Key& key, double weight, uint64_t now_nanos) {
  if (now_nanos >= faded_nanos_ + kFadeStepNanos) {
    const double left = LeftAt(now_nanos);
    for (Count& count : counts_) {
      count.rank *= left;
      count.own *= left;
    }
    faded_nanos_ = now_nanos;
  }
  const uint64_t hash = key.Hash();
  size_t place = 0;  // Of the lowest rank.
  for (size_t i = 0; i < counts_.size(); ++i) {
    if (counts_[i].hash == hash) {
      counts_[i].rank += weight;
      counts_[i].own += SureOccurrences(weight, ++counts_[i].samples);
      return;
    }
    if (counts_[i].rank < counts_[place].rank) place = i;
  }
  if (counts_.size() < kKeysMax) {
    place = counts_.size();
    counts_.emplace_back();
    names_.emplace_back();
  }
  counts_[place] = {.hash = hash,
                    .rank = counts_[place].rank + weight,
                    .own = SureOccurrences(weight, 1),
                    .samples = 1};
  names_[place].key = key.bytes.substr(0, kKeyBytesMax);
  names_[place].space = key.space;
}

std::vector<TopKeys::Found> TopKeys::List(uint64_t now_nanos) const {
  const double left = LeftAt(now_nanos);
  std::vector<Found> found;
  for (size_t i = 0; i < counts_.size(); ++i) {
    const double occurrences = counts_[i].own * left;
    if (occurrences < kOccurrencesMin) continue;
    found.push_back({.key = names_[i].key,
                     .space = names_[i].space,
                     .hash = counts_[i].hash,
                     .per_second = occurrences / absl::ToDoubleSeconds(kMemory)});
  }
  std::stable_sort(found.begin(), found.end(),
                   [](const Found& a, const Found& b) { return a.per_second > b.per_second; });
  return found;
}

}  // namespace nokv::hot
