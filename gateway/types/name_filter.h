// Saves the search for most names while a new small hash or set is filled. Without it, the time
// grows with the square of the number of names.
//
// Thread-safety: none.
#pragma once

#include <absl/hash/hash.h>

#include <bitset>
#include <cstddef>
#include <string_view>

namespace nokv::types {

class NameFilter {
 public:
  // `payload` has the names so far. The filter knows nothing unless it is empty.
  explicit NameFilter(std::string_view payload) : is_complete_(payload.empty()) {}

  // Returns true if the name is certainly new.
  bool Add(std::string_view name) {
    if (!is_complete_) return false;
    const size_t bit = absl::Hash<std::string_view>()(name) % kBits;
    const bool is_new = !seen_[bit];
    seen_[bit] = true;
    return is_new;
  }

 private:
  static constexpr size_t kBits = 2048;

  const bool is_complete_;
  std::bitset<kBits> seen_;
};

}  // namespace nokv::types
