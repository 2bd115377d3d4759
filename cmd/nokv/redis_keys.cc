#include "cmd/nokv/redis_keys.h"

#include "engine/base/clock.h"
#include "gateway/backend/embedded.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli {
namespace {

// A command batch that contains one manual change instead of the commands of clients.
class OneChange final : public backend::CommandBatch {
 public:
  using Change = std::function<absl::Status(backend::Keyspace& keys)>;

  explicit OneChange(const Change& change) : change_(change) {}

  const absl::Status& status() const { return status_; }

  size_t size() const override { return 1; }

  backend::Traits TraitsOf(size_t /*index*/) const override { return {.may_write = true}; }

  void NameKeys(size_t /*index*/, std::vector<backend::KeyUse>* /*keys*/) const override {}

  absl::Status Run(size_t /*index*/, backend::Keyspace& keyspace) override {
    return status_ = change_(keyspace);
  }

  void Fail(size_t /*index*/, const absl::Status& cause) override { status_ = cause; }

 private:
  const Change& change_;
  absl::Status status_;
};

absl::StatusOr<std::optional<RedisObject>> GetWithoutChunks(DB& db, int database,
                                                            std::string_view key) {
  RETURN_IF_ERROR(CheckFitsRedis(key));
  ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(RedisKeyInEngine(database, key)));
  if (!value) return std::nullopt;
  return DecodeRedisObject(*value);
}

}  // namespace

void AddRedisFlags(CLI::App& command, CommonFlags& flags) {
  CLI::Option* const redis =
      command.add_flag("--redis", flags.redis, "Use the keys that Redis clients of nokv-redis see");
  if (CLI::Option* const family = command.get_option_no_throw("--cf")) redis->excludes(family);
  command.add_option("--db", flags.redis_database, "Number of the Redis database")
      ->capture_default_str()
      ->needs(redis)
      ->check(CLI::Range(0, backend::kDatabases - 1))
      ->type_name("N");
}

nlohmann::ordered_json KeyspaceJson(const CommonFlags& flags) {
  if (flags.redis) return {{"redis_database", flags.redis_database}};
  return {{"column_family", flags.column_family}};
}

absl::Status CheckFitsRedis(std::string_view key) {
  if (backend::KeyFits(key)) return absl::OkStatus();
  return InvalidArgumentError("a key of {} bytes is too long for Redis data", key.size());
}

std::string RedisKeyInEngine(int database, std::string_view key) {
  std::string encoded(backend::ObjectKeyBytesMax(key), '\0');
  encoded.resize(backend::EncodeObjectKey(database, key, encoded.data()));
  return encoded;
}

absl::StatusOr<std::optional<RedisObject>> DecodeRedisObject(std::string_view value) {
  backend::Object object;
  RETURN_IF_ERROR(backend::DecodeObject(value, &object));
  if (object.expiry_ms != 0 && SystemClock().WallMillis() > object.expiry_ms) return std::nullopt;
  const bool is_string = object.type == backend::ObjectType::kString;
  RedisObject decoded{.type = std::string(backend::TypeName(object.type)),
                      .value = {},
                      .expiry_ms = object.expiry_ms};
  if (is_string && object.collection) {
    decoded.chunks = object.collection;
    decoded.header = backend::DecodeStringHeader(object.payload);
  } else if (is_string) {
    decoded.value = object.payload;
  }
  return decoded;
}

void AddChunk(const backend::Record& encoded, RedisObject* object) {
  const backend::StringPart part = backend::DecodeStringChunk(
      object->header,
      {.key = encoded.key.substr(backend::kRecordPrefixBytes), .value = encoded.value});
  object->value.replace(part.offset, part.bytes.size(), part.bytes);
}

absl::Status ReadChunks(DB& db, RedisObject* object) {
  if (!object->chunks) return absl::OkStatus();
  object->value.resize(object->header.size);
  const std::unique_ptr<Iterator> chunk =
      db.NewIterator({.snapshot = nullptr,
                      .lower_bound = backend::RecordKey(object->chunks, {}),
                      .upper_bound = backend::RecordsEnd(object->chunks)});
  for (chunk->SeekToFirst(); chunk->Valid(); chunk->Next()) {
    const backend::Record record{.key = chunk->key(), .value = chunk->value()};
    RETURN_IF_ERROR(chunk->status());  // If a value can't be read, it looks empty.
    AddChunk(record, object);
  }
  return chunk->status();
}

absl::Status CheckIsString(const RedisObject& object) {
  if (object.type == "string") return absl::OkStatus();
  return FailedPreconditionError(
      "the key has a {}; only strings can be printed, so use a Redis client", object.type);
}

absl::StatusOr<std::optional<RedisObject>> GetRedisObject(DB& db, int database,
                                                          std::string_view key) {
  ASSIGN_OR_RETURN(std::optional<RedisObject> object, GetWithoutChunks(db, database, key));
  if (object) RETURN_IF_ERROR(ReadChunks(db, &*object));
  return object;
}

absl::Status ChangeRedisKeys(DB& db,
                             const std::function<absl::Status(backend::Keyspace& keys)>& change) {
  ASSIGN_OR_RETURN(const std::unique_ptr<backend::EmbeddedBackend> keys,
                   backend::EmbeddedBackend::Create(db, SystemClock()));
  OneChange batch(change);
  keys->Execute(batch, [] {});
  return batch.status();
}

std::string HintForOtherKey(DB& db, const CommonFlags& flags, std::string_view key) {
  if (flags.redis) {
    const absl::StatusOr<std::optional<std::string>> value = db.Get(key);
    if (value.ok() && *value) return "this key exists, but not as a Redis key: leave out --redis";
  }
  for (int i = 0; i < backend::kDatabases; ++i) {
    const absl::StatusOr<std::optional<RedisObject>> object = GetWithoutChunks(db, i, key);
    if (!object.ok() || !*object) continue;
    return fmt::format("Redis database {0} has this key: add --redis --db {0}", i);
  }
  return "";
}

}  // namespace nokv::cli
