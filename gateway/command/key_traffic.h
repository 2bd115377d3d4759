// Finds the keys that commands use most, and refuses writes to a key that gets too many. This is
// for an embedded database; in a cluster the stores do both.
//
// Commands are counted when they run, also those of blocks and scripts. But a block or a script is
// refused only as a whole, before it begins. So for a script only its declared keys are checked.
//
// Thread-safety: only List() is safe; the event loop's thread calls the rest.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "gateway/command/command.h"
#include "lib/hot/hot_keys.h"
#include "lib/hot/sampler.h"
#include "lib/hot/write_limit.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace nokv::command {

struct KeyTrafficOptions {
  uint64_t seed = 1;
  uint64_t writes_per_second_max = 0;  // Of one key. 0: no limit.
};

class KeyTraffic {
 public:
  // `clock` must outlive this object.
  KeyTraffic(Clock& clock, const KeyTrafficOptions& options);

  bool has_limit() const { return limit_.has_value(); }

  // Returns a HotKeyError if the command must not run. Needs a limit.
  absl::Status Check(const Call& call, const Command& command) const;

  // Counts the uses of keys by `call.command`.
  void Note(const Call& call) {
    if (const uint32_t weight = sampler_.Next(); weight > 0) NoteSample(call, weight);
    if (has_limit() && (call.command->flags & kWrite) != 0) CountWrites(call);
  }

  // The `space` of a key is its database.
  hot::Hottest List(size_t keys_max) const { return keys_.List(keys_max); }

 private:
  void NoteSample(const Call& call, uint32_t weight);
  void CountWrites(const Call& call);

  Clock& clock_;
  hot::Sampler sampler_;
  std::optional<hot::WriteLimit> limit_;
  hot::HotKeys keys_;
};

}  // namespace nokv::command
