#include "ops/dashboard/cluster/profile.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::dashboard {
namespace {

// These bound the memory of a profile, whatever the leader sends.
constexpr size_t kSpansMax = 256;
constexpr size_t kKeyBytesMax = 256;
constexpr int kStoresMax = 9;

constexpr uint64_t kValueMax = uint64_t{1} << 52;  // So sums don't overflow.

Span SpanOf(const pd::v1::KeySpan& span) {
  const auto& stores = span.store_ids();
  return {.regions = std::clamp<uint64_t>(span.regions(), 1, UINT32_MAX),
          .values = {std::min(span.reads_per_second(), kValueMax),
                     std::min(span.writes_per_second(), kValueMax),
                     std::min(span.size_bytes(), kValueMax)},
          .region_id = span.region_id(),
          .leader_store_id = span.leader_store_id(),
          .store_ids = std::vector<uint64_t>(stores.begin(),
                                             stores.begin() + std::min(stores.size(), kStoresMax))};
}

void Absorb(Span& span, Span next) {
  if (next.IsBusierThan(span)) {
    span.region_id = next.region_id;
    span.leader_store_id = next.leader_store_id;
    span.store_ids = std::move(next.store_ids);
  }
  span.regions += next.regions;
  for (size_t i = 0; i < kMetrics; ++i) span.values[i] += next.values[i];
}

}  // namespace

bool Span::IsBusierThan(const Span& other) const {
  const auto rank = [](const Span& span) {
    const auto [reads, writes, size] = span.values;
    const auto count = static_cast<double>(span.regions);
    return std::pair(static_cast<double>(reads + writes) / count,
                     static_cast<double>(size) / count);
  };
  return rank(*this) > rank(other);
}

Profile::Profile(const pd::v1::KeyProfile& profile, Boundaries& boundaries)
    : boundaries_(boundaries) {
  spans_.reserve(std::min(static_cast<size_t>(profile.spans_size()), kSpansMax));
  for (const pd::v1::KeySpan& next : profile.spans()) {
    const std::string_view key =
        std::string_view(next.start_key()).substr(0, spans_.empty() ? 0 : kKeyBytesMax);
    // Long keys are cut, so neighbours may have equal starts.
    if (!spans_.empty() && (key <= spans_.back().start->first || spans_.size() == kSpansMax)) {
      Absorb(spans_.back(), SpanOf(next));
      continue;
    }
    Span& span = spans_.emplace_back(SpanOf(next));
    span.start = boundaries_.try_emplace(std::string(key)).first;
    ++span.start->second.spans;
  }
}

Profile::~Profile() {
  for (const Span& span : spans_) {
    if (--span.start->second.spans == 0) boundaries_.erase(span.start);
  }
}

}  // namespace nokv::dashboard
