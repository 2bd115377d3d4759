// PD's timestamps as people write and read them.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backup {

// Returns a date in UTC with milliseconds, which ParseTime() accepts.
std::string TimeText(uint64_t timestamp);

// Returns the timestamp for a timestamp, a date with a zone, or a time before `now_ms` such as
// "10m" or "10m ago". InvalidArgument says how to write it.
absl::StatusOr<uint64_t> ParseTime(std::string_view text, uint64_t now_ms);

}  // namespace nokv::backup
