// Writes the format of DUMP and RESTORE: a value as in an RDB file of version 10 (Redis 7.0).
// Only a hash with expiring fields needs a later version (value_reader.h). dump_reader.h reads all.
//
//   dump   = type:u8 value version:u16 crc64:u64      numbers at the end are little-endian
//   value  = string                                   for type 0 (string)
//          | length string...                         for types 1 (list) and 2 (set)
//          | length (string string)...                for type 4 (hash): names and values
//          | length (string score)...                 for types 3 and 5 (sorted set)
//          | string                                   for types 10 (list), 11 (set), 12 and 17
//                                                     (sorted set), 13 and 16 (hash): listpack.h
//          | length string...                         for type 14 (list): ziplists
//          | length (form:u8 string)...               for type 18 (list): form 1 is an element,
//                                                     form 2 a listpack
//          | stream_dump.h                            for types 15 and 19 (stream)
//   score  = f64                                      for type 5
//          | FD | FE | FF | size:u8 text              for type 3: NaN, infinity, -infinity, others
//   string = length bytes                             length < 2^6:  00 and 6 bits
//                                                     length < 2^14: 01 and 14 bits
//                                                     length < 2^32: 80 length:u32 big-endian
//                                                     otherwise:     81 length:u64 big-endian
//          | C0 i8 | C1 i16 | C2 i32                  integers, little-endian
//          | C3 packed_length length packed_bytes     packed with LZF
//
// The checksum is CRC-64/Jones over all bytes before it.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"
#include "gateway/backend/keyspace.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

// Redis and Valkey give different meanings to the types and opcodes that came after version 11.
enum class RdbDialect : uint8_t { kRedis, kValkey };

inline constexpr uint8_t kSharedTypeMax = 21;  // The dialects agree up to this type.

inline constexpr unsigned kRdbVersion = 10;             // Redis 7.0.
inline constexpr unsigned kFieldExpiryRdbVersion = 12;  // Redis 7.4.

// The last versions whose types are all known. Later ones are read until an unknown type comes.
inline constexpr unsigned kRedisRdbVersionMax = 14;  // Redis 8.8.
inline constexpr unsigned kValkeyRdbVersion = 80;    // Valkey 9.0 and 9.1. Earlier ones write 11.

inline constexpr size_t kDumpFooterBytes = 10;

// `name` is a value of the setting `rdb-dialect`.
RdbDialect DialectNamed(std::string_view name);

inline RdbDialect DialectOfVersion(unsigned version) {
  return version < kValkeyRdbVersion ? RdbDialect::kRedis : RdbDialect::kValkey;
}

inline bool MayHaveUnknownTypes(unsigned version) {
  return version > kRedisRdbVersionMax && version != kValkeyRdbVersion;
}

inline unsigned VersionForFieldExpiry(RdbDialect dialect) {
  return dialect == RdbDialect::kRedis ? kFieldExpiryRdbVersion : kValkeyRdbVersion;
}

// Returns the first bytes of an RDB file.
std::string RdbHeader(unsigned version);

// The first bytes of an RDB file's records. Lower ones are the types of values.
enum class RdbOpcode : uint8_t {
  kMetadataOrSlotImport = 243,
  kSlotSizes = 244,
  kFunctions = 245,
  kOldFunctions = 246,
  kModuleData = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kProperty = 250,
  kDatabaseSizes = 251,
  kExpiryMs = 252,
  kExpirySeconds = 253,
  kDatabase = 254,
  kEndOfFile = 255,
};

// The first bytes of strings and lengths in special encodings.
namespace dump_heads {

inline constexpr uint8_t kInt8 = 0xc0;
inline constexpr uint8_t kInt16 = 0xc1;
inline constexpr uint8_t kInt32 = 0xc2;
inline constexpr uint8_t kPacked = 0xc3;
inline constexpr uint8_t kLength32 = 0x80;
inline constexpr uint8_t kLength64 = 0x81;

}  // namespace dump_heads

// The types of Redis 7.0, without modules and zipmaps, and two for hashes with expiring fields.
enum class DumpType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetText = 3,
  kHash = 4,
  kSortedSet = 5,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListZiplists = 14,
  kOldStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListNodes = 18,
  kStream = 19,
  kValkeyExpiringHash = 22,
  kExpiringHash = 24
};

// A node of kListNodes contains either one large element or a listpack of small ones.
enum class ListNodeForm : uint8_t { kElement = 1, kListpack = 2 };

class DumpWriter {
 public:
  DumpWriter() = default;

  explicit DumpWriter(DumpType type) : dump_(1, static_cast<char>(type)) {}

  void AddLength(uint64_t length);

  void AddByte(uint8_t byte) { dump_.push_back(static_cast<char>(byte)); }

  void AddBytes(std::string_view bytes) { dump_ += bytes; }

  // Adds a string, as an integer if it is one of at most 32 bits. Never packs it with LZF.
  void AddString(std::string_view text);

  void AddScore(double score);

  void AddNumber(uint64_t number) { PutFixed(dump_, number); }

  // These add records of an RDB file. An expiry of 0 needs none.
  void AddOpcode(RdbOpcode opcode) { AddByte(static_cast<uint8_t>(opcode)); }

  void AddProperty(std::string_view name, std::string_view value);
  void AddKeyExpiry(uint64_t expiry_ms);

  size_t size_bytes() const { return dump_.size(); }

  std::string_view bytes() const { return dump_; }

  void Clear() { dump_.clear(); }

  std::string Finish(unsigned version = kRdbVersion) &&;

 private:
  std::string dump_;
};

std::string DumpString(std::string_view text);

struct DumpContent {
  std::string_view bytes;  // The dump without its version and checksum.
  RdbDialect dialect = RdbDialect::kRedis;
  unsigned version = 0;
};

// These return nullopt if the checksum or the version is wrong. `checksum` covers the bytes before
// the footer.
std::optional<unsigned> VersionOfFooter(std::string_view footer, uint64_t checksum);
std::optional<DumpContent> ContentOfDump(std::string_view dump);

}  // namespace nokv::command
