#include "ops/dashboard/cluster/event_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace nokv::dashboard {
namespace {

constexpr size_t kNamesBytesMax = 60;

// Returns "1", "1 and 2" or "1, 2, 3 and 7 more".
std::string NamesText(const std::vector<std::string>& names) {
  std::string text = names.front();
  for (size_t i = 1; i < names.size(); ++i) {
    if (text.size() + names[i].size() > kNamesBytesMax) {
      return fmt::format("{} and {} more", text, names.size() - i);
    }
    text += (i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text;
}

}  // namespace

uint64_t EventList::Add(uint64_t at_ms, health::Level level, std::string text) {
  events_.push_front({.id = ++last_id_, .at_ms = at_ms, .level = level, .text = std::move(text)});
  if (events_.size() > kEventsMax) events_.pop_back();
  return last_id_;
}

void EventList::Remove(uint64_t id) {
  std::erase_if(events_, [id](const Event& event) { return event.id == id; });
}

void Changes::Note(std::string name, health::Level level, std::string_view what) {
  auto change = std::find_if(changes_.begin(), changes_.end(),
                             [what](const Change& other) { return other.what == what; });
  if (change == changes_.end()) change = changes_.insert(change, {.level = level, .what = what});
  change->names.push_back(std::move(name));
}

void Changes::AddTo(EventList& list, uint64_t at_ms) const {
  for (const Change& change : changes_) {
    list.Add(at_ms, change.level,
             fmt::format("{}{} {} {}", noun_, change.names.size() > 1 ? "s" : "",
                         NamesText(change.names), change.what));
  }
}

}  // namespace nokv::dashboard
