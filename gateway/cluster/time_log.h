// Gives a command the same answers of TIME in each run of a transaction. Scripts put the time into
// the names of keys and members, so a dry run with another time would fetch the wrong ones.
//
// Thread-safety: none.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace nokv::cluster {

class TimeLog {
 public:
  // The place of one run in the log.
  struct Reader {
    size_t command = 0;
    size_t calls = 0;  // Of this command.
    uint64_t last_us = 0;
  };

  // The results of a reader always increase.
  uint64_t Read(Reader& reader, absl::FunctionRef<uint64_t()> read_clock) {
    if (reader.calls == kCallsMax) return reader.last_us = read_clock();
    uint64_t& logged_us = micros_[{reader.command, reader.calls++}];
    if (logged_us <= reader.last_us) logged_us = read_clock();
    return reader.last_us = logged_us;
  }

 private:
  static constexpr size_t kCallsMax = 256;  // A script that asks more often watches the clock.

  absl::flat_hash_map<std::pair<size_t, size_t>, uint64_t> micros_;
};

}  // namespace nokv::cluster
