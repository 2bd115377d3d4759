// Collects the content of a source that NoKV doesn't support, with its keys, in bounded memory.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

class Unsupported {
 public:
  static constexpr size_t kKindsMax = 64;  // Further kinds are counted as one.
  static constexpr size_t kKeysMax = 100;  // For each kind.
  static constexpr size_t kKeyBytesMax = 256;

  struct Key {
    uint64_t database = 0;
    std::string name = {};
  };

  struct Kind {
    uint64_t count = 0;
    std::vector<Key> first_keys = {};
  };

  // Gets every case with its whole key, to list more than this class keeps.
  using Listener = std::function<void(std::string_view what, const std::optional<Key>& key)>;

  explicit Unsupported(Listener listener = {}) : listener_(std::move(listener)) {}

  // `what` is for people, such as "keys that are too long".
  void Add(std::string_view what, const std::optional<Key>& key);

  uint64_t count() const { return count_; }  // The sum over all kinds.

  const std::map<std::string, Kind, std::less<>>& kinds() const { return kinds_; }

 private:
  Listener listener_;
  uint64_t count_ = 0;
  std::map<std::string, Kind, std::less<>> kinds_;
};

}  // namespace nokv::backup
