#include "lib/hot/sampler.h"

#include <algorithm>

namespace nokv::hot {
namespace {

// The gap is chosen again after so many samples, or after so much time.
constexpr uint32_t kSamplesPerChoice = 256;
constexpr uint64_t kNanosPerChoice = 250'000'000;

constexpr uint64_t kNanosPerSample = 1'000'000'000 / Sampler::kSamplesPerSecond;

// When a high load ends, the next sample comes after up to twice so many operations.
constexpr uint64_t kGapMax = 1024;

}  // namespace

uint32_t Sampler::TakeSample() {
  const uint32_t weight = gap_;
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const uint64_t nanos = std::max<uint64_t>(now_nanos - since_nanos_, 1);
  if (++samples_ == kSamplesPerChoice || nanos >= kNanosPerChoice) {
    const uint64_t operations = uint64_t{samples_} * gap_;
    gap_ = static_cast<uint32_t>(
        std::clamp<uint64_t>(operations * kNanosPerSample / nanos, 1, kGapMax));
    since_nanos_ = now_nanos;
    samples_ = 0;
  }
  left_ = 1 + static_cast<uint32_t>(random_.Uniform(2 * gap_ - 1));
  return weight;
}

}  // namespace nokv::hot
