#include "gateway/clients/slow_log.h"

#include <fmt/format.h>

#include <utility>

namespace nokv::command {
namespace {

constexpr size_t kWordsMax = 32;
constexpr size_t kWordBytesMax = 128;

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

void SlowLog::Add(SlowCommand command) {
  command.id = next_id_++;
  entries_.push_front(std::move(command));
  if (entries_.size() > entries_max_) entries_.pop_back();
}

}  // namespace nokv::command
