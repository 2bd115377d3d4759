// Remembers the durations of slow commands for LATENCY: the longest one of each second that had
// any.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

namespace nokv::command {

class LatencyEvents {
 public:
  struct Sample {
    uint64_t time_seconds = 0;  // Since 1970.
    uint64_t millis = 0;        // The longest time of this second.
  };

  struct Event {
    std::deque<Sample> samples;  // Oldest first.
    uint64_t max_millis = 0;
  };

  static constexpr size_t kSamplesMax = 160;

  // 0 turns the events off.
  void set_threshold_millis(uint64_t millis) { threshold_millis_ = millis; }

  // Commands that take at least this time are events.
  uint64_t threshold_nanos() const {
    const bool is_on = threshold_millis_ != 0 && threshold_millis_ < UINT64_MAX / 1'000'000;
    return is_on ? threshold_millis_ * 1'000'000 : UINT64_MAX;
  }

  void Add(std::string_view name, const Sample& sample);

  // Removes the samples of an event. Returns false if there are none.
  bool Clear(std::string_view name);

  size_t ClearAll();

  // Events by name. The names are "fast-command" for commands with the flag kFast, and "command"
  // for all others.
  const std::map<std::string, Event, std::less<>>& events() const { return events_; }

 private:
  uint64_t threshold_millis_ = 0;
  std::map<std::string, Event, std::less<>> events_;
};

}  // namespace nokv::command
