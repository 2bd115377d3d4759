// Reads text as editors and shells save it.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <string>

namespace nokv::config {

// Returns the text without a byte order mark. If the mark is that of UTF-16, converts the text to
// UTF-8. Replaces CR and CR LF by LF. Other bytes stay as they are.
// InvalidArgument for UTF-16 that is incomplete or invalid.
absl::StatusOr<std::string> DecodeSavedText(std::string bytes);

}  // namespace nokv::config
