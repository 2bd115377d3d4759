#include "gateway/clients/latency_events.h"

#include <algorithm>

namespace nokv::command {

void LatencyEvents::Add(std::string_view name, const Sample& sample) {
  Event& event = events_[std::string(name)];
  event.max_millis = std::max(event.max_millis, sample.millis);
  if (!event.samples.empty() && event.samples.back().time_seconds == sample.time_seconds) {
    uint64_t& millis = event.samples.back().millis;
    millis = std::max(millis, sample.millis);
    return;
  }
  event.samples.push_back(sample);
  if (event.samples.size() > kSamplesMax) event.samples.pop_front();
}

bool LatencyEvents::Clear(std::string_view name) {
  const auto found = events_.find(name);
  if (found == events_.end()) return false;
  events_.erase(found);
  return true;
}

size_t LatencyEvents::ClearAll() {
  const size_t count = events_.size();
  events_.clear();
  return count;
}

}  // namespace nokv::command
