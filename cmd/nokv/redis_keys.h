// Reads and changes Redis keys in the database directory of `nokv-redis`. For the encoding of these
// keys, see gateway/backend/key_encoding.h.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/string_chunks.h"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::cli {

struct RedisObject {
  std::string type;        // "string", "hash", ...
  std::string value;       // Set only for strings.
  uint64_t expiry_ms = 0;  // 0 for never.
  // Set for a string in chunks. Its value is empty until ReadChunks() or AddChunk() fills it.
  backend::Collection chunks = {};
  backend::StringHeader header = {};
};

// Returns FailedPrecondition unless the object is a string.
absl::Status CheckIsString(const RedisObject& object);

// Adds --redis, and --db for the numbered database.
void AddRedisFlags(CLI::App& command, CommonFlags& flags);

// Returns an object with the first field of a command's JSON output. It tells where the keys are:
// "redis_database" or "column_family".
nlohmann::ordered_json KeyspaceJson(const CommonFlags& flags);

// Returns InvalidArgument if the Redis key is too long for the engine.
absl::Status CheckFitsRedis(std::string_view key);

// Returns the engine's key for a Redis key, which must not be too long.
std::string RedisKeyInEngine(int database, std::string_view key);

// Returns nullopt if the object has expired.
absl::StatusOr<std::optional<RedisObject>> DecodeRedisObject(std::string_view value);

// Copies a record of `object->chunks` into the value, which must have its full size already.
void AddChunk(const backend::Record& encoded, RedisObject* object);

// Reads the value of a string in chunks. Does nothing for other objects.
absl::Status ReadChunks(DB& db, RedisObject* object);

// Returns nullopt if there is no such key.
absl::StatusOr<std::optional<RedisObject>> GetRedisObject(DB& db, int database,
                                                          std::string_view key);

// Changes keys through the gateway's backend, so that the key counts and the expiry index are
// updated, too. `change` may be called several times.
absl::Status ChangeRedisKeys(DB& db,
                             const std::function<absl::Status(backend::Keyspace& keys)>& change);

// Call this if a command has not found its key. Suggests flags with which the key would be found.
// Empty if there are none.
std::string HintForOtherKey(DB& db, const CommonFlags& flags, std::string_view key);

}  // namespace nokv::cli
