// Compares, splits and matches text as Redis does: keywords in any case, and glob patterns.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// The longest string that Redis accepts.
inline constexpr size_t kStringBytesMax = 512 << 20;

inline char ToLower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }

// Compares without regard to case. `lower_case` must be in lower case.
inline bool IsWord(std::string_view text, std::string_view lower_case) {
  if (text.size() != lower_case.size()) return false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (ToLower(text[i]) != lower_case[i]) return false;
  }
  return true;
}

std::string Lowered(std::string_view text);
std::string Uppered(std::string_view text);

// Splits a text at single spaces.
std::vector<std::string_view> SplitWords(std::string_view text);

// Returns true if the text has this word between spaces.
bool HasWord(std::string_view text, std::string_view word);

// Redis's glob patterns: * ? [a-z] [^x], and \ to escape any of them.
struct GlobOptions {
  bool ignores_case = false;
};

bool GlobMatches(std::string_view pattern, std::string_view text, const GlobOptions& options = {});

}  // namespace nokv::command
