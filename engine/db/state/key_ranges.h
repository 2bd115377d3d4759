// A set of keys in any column families, as sorted ranges.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace nokv {

class KeyRanges {
 public:
  // All keys of all families.
  static KeyRanges Everything();

  void AddKey(uint16_t family, std::string_view key);

  // Adds [start, end). An empty `end` has no bound.
  void AddRange(uint16_t family, std::string_view start, std::string_view end);

  bool Overlaps(const KeyRanges& other) const;

 private:
  void Add(std::string start, std::string end);

  // Ends by starts. Each bound begins with its family. The ranges neither overlap nor touch.
  std::map<std::string, std::string> ranges_;
};

}  // namespace nokv
