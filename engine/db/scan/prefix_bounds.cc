#include "engine/db/scan/prefix_bounds.h"

#include <algorithm>
#include <utility>

namespace nokv {

std::string EndOfPrefix(std::string_view prefix) {
  while (prefix.ends_with('\xff')) prefix.remove_suffix(1);
  std::string end(prefix);
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

IteratorOptions WithPrefixAsBounds(IteratorOptions options) {
  std::string end = EndOfPrefix(options.prefix);
  if (!end.empty() && (options.upper_bound.empty() || end < options.upper_bound)) {
    options.upper_bound = std::move(end);
  }
  options.lower_bound = std::max(options.lower_bound, options.prefix);
  options.prefix.clear();
  return options;
}

}  // namespace nokv
