// A key whose uses are counted or limited.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace nokv::hot {

struct Key {
  std::string_view bytes = {};
  uint32_t space = 0;  // Tells apart equal keys, for example those of different databases.

  // Keys with the same hash count as one.
  uint64_t Hash() const {
    constexpr uint64_t kSpread = 0x9e3779b97f4a7c15;
    return std::hash<std::string_view>()(bytes) + space * kSpread;
  }
};

}  // namespace nokv::hot
