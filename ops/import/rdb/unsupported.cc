#include "ops/import/rdb/unsupported.h"

namespace nokv::backup {

void Unsupported::Add(std::string_view what, const std::optional<Key>& key) {
  if (listener_) listener_(what, key);
  ++count_;
  auto found = kinds_.find(what);
  if (found == kinds_.end()) {
    found =
        kinds_.try_emplace(std::string(kinds_.size() < kKindsMax ? what : "other content")).first;
  }
  Kind& kind = found->second;
  ++kind.count;
  if (!key || kind.first_keys.size() == kKeysMax) return;
  kind.first_keys.push_back({.database = key->database, .name = key->name.substr(0, kKeyBytesMax)});
}

}  // namespace nokv::backup
