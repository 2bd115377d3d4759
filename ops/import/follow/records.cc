#include "ops/import/follow/records.h"

#include "engine/base/codec.h"

namespace nokv::backup {
namespace {

constexpr uint64_t kFollowVersion = 1;
constexpr std::string_view kRestoreKey = "c";

}  // namespace

std::string EncodePosition(const CopyDatabase& copy, const Position& position) {
  std::string record;
  PutVarint(record, kFollowVersion);
  PutVarint(record, copy.is_for_cluster ? 1 : 0);
  PutVarint(record, position.offset);
  PutVarint(record, position.database);
  return record + position.id;
}

absl::StatusOr<std::optional<Position>> ReadPosition(const CopyDatabase& copy) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record,
                   copy.db.Get(kPositionKey, {.column_family = copy.family}));
  if (!record) return std::nullopt;
  Decoder decoder(*record);
  uint64_t version = 0;
  uint64_t for_cluster = 0;
  Position position;
  const bool is_usable = decoder.Varint(&version) && version == kFollowVersion &&
                         decoder.Varint(&for_cluster) &&
                         (for_cluster == 1) == copy.is_for_cluster &&
                         decoder.Varint(&position.offset) && decoder.Varint(&position.database);
  if (!is_usable) return std::nullopt;
  position.id = record->substr(record->size() - decoder.remaining());
  return position;
}

absl::StatusOr<RestoreRecord> ReadRestoreRecord(const CopyDatabase& copy) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record,
                   copy.db.Get(kRestoreKey, {.column_family = copy.family}));
  if (!record) return RestoreRecord();
  Decoder decoder(*record);
  std::string_view source;
  if (!decoder.LengthPrefixed(&source)) return RestoreRecord();
  return RestoreRecord{.source = std::string(source),
                       .previous_source = record->substr(record->size() - decoder.remaining())};
}

absl::Status WriteRestoreRecord(const CopyDatabase& copy, const RestoreRecord& record) {
  std::string value;
  PutLengthPrefixed(value, record.source);
  WriteBatch batch;
  batch.Set(kRestoreKey, value + record.previous_source, copy.family);
  return copy.db.Write(batch, {.durability = Durability::kPower});
}

std::string NumberedKey(char space, uint64_t number) {
  std::string key(1, space);
  PutFixed<uint64_t>(key, __builtin_bswap64(number));
  return key;
}

uint64_t NumberOfKey(std::string_view key) {
  return key.size() > sizeof(uint64_t) ? __builtin_bswap64(LoadFixed<uint64_t>(key.data() + 1)) : 0;
}

}  // namespace nokv::backup
