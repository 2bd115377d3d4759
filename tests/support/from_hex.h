// Turns the hex digits of test data into bytes. They are in lower case, and may span several lines.
//
// Thread-safety: safe from any thread.
#pragma once

#include <string>
#include <string_view>

namespace nokv {

inline std::string FromHex(std::string_view hex) {
  std::string bytes;
  int digits = 0;
  int value = 0;
  for (const char c : hex) {
    if (c == '\n') continue;
    value = value * 16 + (c <= '9' ? c - '0' : c - 'a' + 10);
    if (++digits % 2 != 0) continue;
    bytes.push_back(static_cast<char>(value));
    value = 0;
  }
  return bytes;
}

}  // namespace nokv
