// Hides passwords in commands that MONITOR, SLOWLOG and errors show.
//
// Thread-safety: pure functions.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

// Replaces passwords by "(redacted)". The result refers to `words`.
std::vector<std::string_view> ShownWords(std::span<const std::string_view> words);

// The same for the first arguments of an unknown command, which may be a misspelt one.
std::vector<std::string_view> ShownArgumentsOfUnknown(std::span<const std::string_view> words);

}  // namespace nokv::command
