#include "ops/import/follow/records.h"

#include "engine/base/codec.h"

namespace nokv::backup {
namespace {

constexpr uint64_t kFollowVersion = 1;
constexpr uint64_t kShardsVersion = 2;
constexpr std::string_view kRestoreKey = "c";

}  // namespace

uint64_t SumOfOffsets(const Positions& positions) {
  uint64_t sum = 0;
  for (const Position& position : positions) sum += position.offset;
  return sum;
}

std::string EncodePositions(const CopyDatabase& copy, const Positions& positions) {
  const bool has_shards = positions[0].slots_checksum != 0;
  std::string record;
  PutVarint(record, has_shards ? kShardsVersion : kFollowVersion);
  PutVarint(record, copy.is_for_cluster ? 1 : 0);
  for (const Position& position : positions) {
    PutVarint(record, position.offset);
    PutVarint(record, position.database);
    if (!has_shards) return record + position.id;
    PutVarint(record, position.slots_checksum);
    PutLengthPrefixed(record, position.id);
  }
  return record;
}

absl::StatusOr<Positions> ReadPositions(const CopyDatabase& copy) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record,
                   copy.db.Get(kPositionKey, {.column_family = copy.family}));
  if (!record) return Positions();
  Decoder decoder(*record);
  uint64_t version = 0;
  uint64_t for_cluster = 0;
  bool is_usable = decoder.Varint(&version) &&
                   (version == kFollowVersion || version == kShardsVersion) &&
                   decoder.Varint(&for_cluster) && (for_cluster == 1) == copy.is_for_cluster;
  Positions positions;
  while (is_usable && decoder.remaining() > 0) {
    Position& position = positions.emplace_back();
    is_usable = decoder.Varint(&position.offset) && decoder.Varint(&position.database);
    if (version == kFollowVersion) {
      position.id = record->substr(record->size() - decoder.remaining());
      break;
    }
    std::string_view id;
    is_usable =
        is_usable && decoder.Varint(&position.slots_checksum) && decoder.LengthPrefixed(&id);
    position.id = id;
  }
  return is_usable ? positions : Positions();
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
