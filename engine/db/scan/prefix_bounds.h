// Replaces the prefix in iterator options by bounds.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/options.h"

#include <string>
#include <string_view>

namespace nokv {

// Returns the smallest key above all keys that begin with `prefix`. Returns an empty string if
// there is no such key, because the prefix is empty or has only bytes 0xff.
std::string EndOfPrefix(std::string_view prefix);

// Returns the same options with the prefix replaced by narrower bounds.
IteratorOptions WithPrefixAsBounds(IteratorOptions options);

}  // namespace nokv
