#include "gateway/clients/slow_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace nokv::command {
namespace {

constexpr size_t kWordsMax = 32;
constexpr size_t kWordBytesMax = 128;
constexpr size_t kClientNameBytesMax = 64;

}  // namespace

SlowCommand DescribeSlow(std::span<const std::string_view> words, const Session& session) {
  SlowCommand slow;
  const bool is_long = words.size() > kWordsMax;
  for (const std::string_view word : words.first(is_long ? kWordsMax - 1 : words.size())) {
    std::string& shown = slow.words.emplace_back(word.substr(0, kWordBytesMax));
    if (word.size() > kWordBytesMax) {
      shown += fmt::format("... ({} more bytes)", word.size() - kWordBytesMax);
    }
  }
  if (is_long) {
    slow.words.push_back(fmt::format("... ({} more arguments)", words.size() - kWordsMax + 1));
  }
  slow.client_address = session.peer_address;
  slow.client_name = session.name;
  return slow;
}

void SlowLog::set_entries_max(uint64_t entries) {
  entries_max_ = static_cast<size_t>(std::min<uint64_t>(entries, kEntriesMax));
  MutexLock lock(mutex_);
  entries_.resize(std::min(entries_.size(), entries_max_));
}

void SlowLog::Add(SlowCommand command) {
  command.id = next_id_++;
  MutexLock lock(mutex_);
  entries_.push_front(std::move(command));
  if (entries_.size() > entries_max_) entries_.pop_back();
}

void SlowLog::Clear() {
  MutexLock lock(mutex_);
  entries_.clear();
}

std::vector<SlowCommand> SlowLog::Newest(size_t count) const {
  std::vector<SlowCommand> newest;
  MutexLock lock(mutex_);
  for (const SlowCommand& entry : entries_) {
    if (newest.size() == count) break;
    newest.push_back({.id = entry.id,
                      .time_seconds = entry.time_seconds,
                      .nanos = entry.nanos,
                      .words = {},
                      .client_address = entry.client_address,
                      .client_name = entry.client_name.substr(0, kClientNameBytesMax),
                      .outline = entry.outline});
  }
  return newest;
}

}  // namespace nokv::command
