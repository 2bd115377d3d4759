#include "gateway/acl/denial_log.h"

#include <algorithm>
#include <utility>

namespace nokv::acl {

void DenialLog::Add(Entry entry) {
  constexpr uint64_t kGroupMs = 60'000;
  constexpr size_t kComparedMax = 10;
  const auto end =
      entries_.begin() + static_cast<ptrdiff_t>(std::min(entries_.size(), kComparedMax));
  const auto equal = std::find_if(entries_.begin(), end, [&](const Entry& old) {
    return old.reason == entry.reason && old.context == entry.context &&
           old.object == entry.object && old.user == entry.user &&
           entry.time_ms <= old.time_ms + kGroupMs;
  });
  const bool is_new = equal == end;
  if (!is_new) {
    entry.count += equal->count;
    entries_.erase(equal);
  }
  entries_.push_front(std::move(entry));
  if (is_new && entries_.size() > entries_max_) entries_.resize(entries_max_);
}

void DenialLog::set_entries_max(size_t entries_max) {
  entries_max_ = std::min(entries_max, kEntriesMax);
}

}  // namespace nokv::acl
