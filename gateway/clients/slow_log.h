// Remembers the latest slow commands for SLOWLOG.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/session.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

struct SlowCommand {
  uint64_t id = 0;
  uint64_t time_seconds = 0;  // When the command ended, in seconds since 1970.
  uint64_t nanos = 0;
  std::vector<std::string> words;  // Long words and long commands are shortened.
  std::string client_address;
  std::string client_name;
};

// `words` must have no passwords (shown_words.h).
SlowCommand DescribeSlow(std::span<const std::string_view> words, const Session& session);

class SlowLog {
 public:
  // The most entries of the log, even if `slowlog-max-len` is larger.
  static constexpr size_t kEntriesMax = 10'000;

  // Commands of at least this duration are logged; a negative one turns the log off.
  void set_threshold_micros(int64_t micros) {
    threshold_nanos_ = micros < 0 ? UINT64_MAX : static_cast<uint64_t>(micros) * 1000;
  }

  void set_entries_max(uint64_t entries) {
    entries_max_ = static_cast<size_t>(std::min<uint64_t>(entries, kEntriesMax));
    entries_.resize(std::min(entries_.size(), entries_max_));
  }

  bool is_on() const { return threshold_nanos_ != UINT64_MAX; }

  uint64_t threshold_nanos() const { return threshold_nanos_; }

  size_t entries_max() const { return entries_max_; }

  void Add(SlowCommand command);

  void Clear() { entries_.clear(); }

  // Returns the entries, newest first.
  const std::deque<SlowCommand>& entries() const { return entries_; }

 private:
  uint64_t threshold_nanos_ = 10'000'000;
  size_t entries_max_ = 128;
  uint64_t next_id_ = 0;
  std::deque<SlowCommand> entries_;
};

}  // namespace nokv::command
