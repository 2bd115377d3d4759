// Keys that a forward scan should leave out: those whose byte at `offset` is at least `byte_min`.
// Such keys follow each other if they begin with the same `offset` bytes, so one seek passes them
// all. The Redis gateway lists its keys in this way, without the elements that lie between them.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::mvcc {

struct SkippedKeys {
  uint32_t offset = 0;
  uint32_t byte_min = 0;  // 0: no key is skipped.

  bool Contains(std::string_view key) const {
    return byte_min != 0 && offset < key.size() && static_cast<uint8_t>(key[offset]) >= byte_min;
  }

  // Returns the first key after the skipped ones that follow `key`. Empty if there is none.
  std::string End(std::string_view key) const {
    std::string end(key.substr(0, offset));
    while (!end.empty() && end.back() == '\xff') end.pop_back();
    if (!end.empty()) end.back() = static_cast<char>(static_cast<uint8_t>(end.back()) + 1);
    return end;
  }
};

}  // namespace nokv::mvcc
