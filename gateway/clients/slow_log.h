// Remembers the latest slow commands for SLOWLOG.
//
// Thread-safety: only Newest() is safe; the event loop's thread calls the rest.
#pragma once

#include "engine/base/mutex.h"
#include "gateway/clients/session.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// Describes a command without its values.
struct CommandOutline {
  std::string_view name = {};                // The name in the table of commands.
  std::vector<std::string> first_keys = {};  // A long key is cut, and then ends with "...".
  size_t more_keys = 0;
  size_t other_arguments = 0;
  uint64_t other_bytes = 0;
};

struct SlowCommand {
  uint64_t id = 0;
  uint64_t time_seconds = 0;  // When the command ended, in seconds since 1970.
  uint64_t nanos = 0;
  std::vector<std::string> words;  // Long words and long commands are shortened.
  std::string client_address;
  std::string client_name;
  CommandOutline outline = {};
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

  void set_entries_max(uint64_t entries);

  bool is_on() const { return threshold_nanos_ != UINT64_MAX; }

  uint64_t threshold_nanos() const { return threshold_nanos_; }

  size_t entries_max() const { return entries_max_; }

  void Add(SlowCommand command);

  void Clear();

  // Returns the entries, newest first.
  const std::deque<SlowCommand>& entries() const { return entries_; }

  // Returns copies of the first `count` entries. They have no `words`, and at most 64 bytes of a
  // client's name. So they show no values, and the event loop never waits for a long copy.
  std::vector<SlowCommand> Newest(size_t count) const;

 private:
  uint64_t threshold_nanos_ = 10'000'000;
  size_t entries_max_ = 128;
  uint64_t next_id_ = 0;
  mutable Mutex mutex_;  // Held for changes of `entries_`, and by other threads to read it.
  std::deque<SlowCommand> entries_;
};

}  // namespace nokv::command
