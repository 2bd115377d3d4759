#include "percolator/client/calls/range_call.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kRoutesPerEarlierCall = 16;
constexpr size_t kRoutesAheadMax = 1024;  // PD's limit for a page.

}  // namespace

RangeCall::RangeCall(Core& core, Span span)
    : RegionCall(core, {.key = span.is_reverse ? span.range.end : span.range.start,
                        .is_before = span.is_reverse,
                        .deadline_nanos = span.deadline_nanos}),
      range_(std::move(span.range)) {}

void RangeCall::Start(size_t earlier_calls) {
  RegionCache& cache = core_.cache;
  const bool is_reverse = goal().is_before;
  if (earlier_calls > 0 && !(is_reverse ? cache.FindBefore(goal().key) : cache.Find(goal().key))) {
    KeyRange missing = range_;
    // PD's pages go only forwards. So they fill the gap in the cache from its other side.
    if (is_reverse) {
      missing.start = std::max(range_.start, std::string(cache.CachedEndBefore(range_.end)));
    }
    const size_t routes = std::min(kRoutesPerEarlierCall * earlier_calls, kRoutesAheadMax);
    if (missing.end.empty() || missing.start < missing.end) {
      core_.routes.LoadAhead(std::move(missing), static_cast<uint32_t>(routes),
                             goal().deadline_nanos);
    }
  }
  Locate();
}

std::optional<KeyRange> RangeCall::CutAt(const std::string& key, KeyRange& range) const {
  if (key.empty()) return std::nullopt;
  if (goal().is_before) {
    if (key <= range.start) return std::nullopt;
    return KeyRange{.start = std::exchange(range.start, key), .end = key};
  }
  if (!range.end.empty() && key >= range.end) return std::nullopt;
  return KeyRange{.start = key, .end = std::exchange(range.end, key)};
}

void RangeCall::Build(const meta::v1::Region& region, kv::v1::Command* command) {
  rest_ = CutAt(goal().is_before ? region.start_key() : region.end_key(), range_);
  BuildForRange(command);
}

void RangeCall::Sent() {
  if (rest_) TakeRest(*std::exchange(rest_, std::nullopt));
}

absl::StatusOr<std::optional<KeyRange>> RangeCall::LeftAfter(const std::string& next_key) const {
  const bool moves_on =
      goal().is_before ? range_.end.empty() || next_key < range_.end : next_key > range_.start;
  if (!next_key.empty() && !moves_on) {
    return InternalError("{}: the store sent a wrong key to continue from, {}", Describe(),
                         mvcc::ShowKey(next_key));
  }
  KeyRange done = range_;
  return CutAt(next_key, done);
}

}  // namespace nokv::client
