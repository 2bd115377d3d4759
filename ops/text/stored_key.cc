#include "ops/text/stored_key.h"

#include "gateway/backend/key_encoding.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>

namespace nokv::cli {

nlohmann::ordered_json StoredKeyJson(std::string_view key) {
  if (const std::optional<backend::DecodedKey> redis = backend::DecodeObjectKey(key)) {
    return {{"key", Escape(redis->key)}, {"redis_database", redis->database}};
  }
  // Stores report only the beginning of a long key, which lacks the end mark.
  const std::string completed = std::string(key) + std::string("\0\1", 2);
  if (const std::optional<backend::DecodedKey> redis = backend::DecodeObjectKey(completed)) {
    return {{"key", Escape(redis->key) + "..."}, {"redis_database", redis->database}};
  }
  auto out = nlohmann::ordered_json::object();
  out["key"] = Escape(key);
  if (key.size() >= backend::kRecordPrefixBytes && key[0] == backend::kSystemByte &&
      key[1] == backend::kObjectSpace && backend::IsRecordKey(key)) {
    const backend::Collection collection = backend::CollectionOf(key);
    out["redis_database"] = static_cast<int>(collection.database);
    out["redis_slot"] = collection.slot;
  }
  return out;
}

}  // namespace nokv::cli
