// The newest events of the cluster, in words.
//
// Thread-safety: none.
#pragma once

#include "ops/health/indicator.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::dashboard {

struct Event {
  uint64_t id = 0;
  uint64_t at_ms = 0;  // Monotonic.
  health::Level level = health::Level::kOk;
  std::string text = {};
};

class EventList {
 public:
  static constexpr size_t kEventsMax = 200;

  // Returns the ID of the new event.
  uint64_t Add(uint64_t at_ms, health::Level level, std::string text);
  void Remove(uint64_t id);

  const std::deque<Event>& newest_first() const { return events_; }

 private:
  std::deque<Event> events_;
  uint64_t last_id_ = 0;
};

// Collects what has happened at one moment. The same change of many stores becomes one event.
class Changes {
 public:
  // `noun` is like "Store". Its plural ends in "s".
  explicit Changes(std::string_view noun) : noun_(noun) {}

  // `what` follows the names, and must fit one of them as well as several: "became unreachable".
  void Note(std::string name, health::Level level, std::string_view what);

  void AddTo(EventList& list, uint64_t at_ms) const;

 private:
  struct Change {
    health::Level level = health::Level::kOk;
    std::string_view what = {};
    std::vector<std::string> names = {};
  };

  const std::string_view noun_;
  std::vector<Change> changes_;
};

}  // namespace nokv::dashboard
