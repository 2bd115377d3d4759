// Encodes Redis keys as keys of the engine.
//
//   object   = FF 'r' database rest                 -> object_encoding.h
//   record   = FF 'r' collection element            -> bytes of the object's type
//   expiry   = FF 'e' database expiry_ms:u64 rest   -> an empty value
//   due hash = FF 'h' first_ms:u64 database rest    -> an empty value; see ExpiringFields
//   dropped  = FF 'g' collection                    -> an empty value
//   owner    = FF 'o' collection                    -> the key of the object that owns the records
//   gateway  = FF 'm' id ['f']                      -> gateway/cluster/gateway_list.h
//   due      = FF 'd' expiry_ms:u64 object key       -> gateway/cluster/expired_keys.h
//   script   = FF 'd' FF epoch:u64 ...              -> gateway/cluster/shared/stored_scripts.h
//   counts   = FF 'c' database                      -> keys:u64 expiring:u64, little-endian
//   format   = FF 'f'                               -> format_record.h
//   sync     = FF 'f' "sync"                        -> never stored; WAITAOF deletes it
//   checking = FF 'u'                               -> lib/auth/users/user_store.h
//   user     = FF 'u' name                          -> lib/auth/users/user.h
//   rest     = slot:u16 hash:40 escaped
//   escaped  = the key with 00 as 00 FF, then 00 01
//   collection = database slot:u16 80 part:u32 id:u64
//
// The databases of the clients are 0 to 15. Database 16 has the libraries of functions
// (gateway/command/scripts/function_store.h).
//
// Numbers in keys are big-endian, so byte order is numeric order. Each object with an expiry has
// one expiry record. A database has no counts record if it has no keys, or if its keys must be
// counted. `slot` is the slot of Redis Cluster: keys with the same hash tag stay together. The hash
// is a number of 38 bits, stored in 40 bits. A slot has 14 bits, so slot and hash together make a
// scan cursor of 52 bits. Every client can store such a cursor, and the server keeps no state for a
// scan.
//
// The records of large collections (collection.h) follow the objects of their slot, because the
// first byte of a hash is at most 3F. So an object and its records are in the same region of a
// cluster unless their slot is split, and a scan of the objects passes all records of a slot with
// one seek. The keys don't contain the name of the object, which can therefore change.
//
// Only an embedded database has records of expiries, dropped collections, counts and the format.
// Only a cluster has records of owners, of gateways and of due keys. A cluster keeps its users in
// PD, so only embedded databases and backups have them as rows.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/backend/keyspace.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backend {

inline constexpr char kSystemByte = '\xff';
inline constexpr char kObjectSpace = 'r';
inline constexpr char kExpirySpace = 'e';
inline constexpr char kCountSpace = 'c';
inline constexpr char kDroppedSpace = 'g';
inline constexpr char kOwnerSpace = 'o';
inline constexpr char kFormatSpace = 'f';
inline constexpr char kGatewaySpace = 'm';
inline constexpr char kDueSpace = 'd';
inline constexpr char kDueHashSpace = 'h';
inline constexpr char kUserSpace = 'u';

inline constexpr int kSlots = 16384;

// Returns the key's slot, computed from the CRC16 (XMODEM) of its hash tag. The hash tag is the
// text in the first {...}, or the whole key if there is no such text.
uint16_t SlotOf(std::string_view key);

// False if the key is too long for the engine. Keys of up to 32,000 bytes always fit.
bool KeyFits(std::string_view key);

inline size_t ObjectKeyBytesMax(std::string_view key) { return 12 + 2 * key.size(); }

// Writes at most ObjectKeyBytesMax(key) bytes; returns how many.
size_t EncodeObjectKey(int database, std::string_view key, char* to);

std::string EncodeObjectKey(int database, std::string_view key);

// `encoded` must be the key of an object, of a record or of an expiry record.
inline int DatabaseOf(std::string_view encoded) { return static_cast<unsigned char>(encoded[2]); }

// The *place* of a key: its slot and its hash as one number of 52 bits. Keys are stored in the
// order of their places, and a scan cursor is a place.
inline constexpr uint64_t kPlaces = uint64_t{1} << 52;

// Returns the place of an encoded key. It must be the key of an object, not of a record.
uint64_t PlaceOf(std::string_view encoded);

// Returns the lower bound of the database's objects whose place is at least `place`, which must be
// less than kPlaces.
std::string PlaceStart(int database, uint64_t place);

struct DecodedKey {
  int database;
  std::string key;
};

// Returns nullopt if `encoded` is not the key of an object.
std::optional<DecodedKey> DecodeObjectKey(std::string_view encoded);

// Records of collections: their keys begin with kRecordPrefixBytes that name the collection.
inline constexpr size_t kRecordPrefixBytes = 18;

// The byte after the slot tells records from objects.
inline constexpr uint32_t kRecordMarkOffset = 5;
inline constexpr uint32_t kRecordMarkMin = 0x40;

// True if the key belongs to a record and not to an object. Both are in the object space.
inline bool IsRecordKey(std::string_view encoded) {
  return encoded.size() > kRecordMarkOffset &&
         static_cast<unsigned char>(encoded[kRecordMarkOffset]) >= kRecordMarkMin;
}

bool RecordKeyFits(size_t element_bytes);

// The key of the record that stores a member of a large set, hash or sorted set:
// gateway/types/members.h has the format.
inline constexpr char kMemberSpace = 'm';
inline constexpr size_t kMemberPrefixBytes = 9;

// Writes kMemberPrefixBytes and the member.
void EncodeMemberKey(std::string_view member, char* to);

// Writes kRecordPrefixBytes bytes.
void EncodeRecordPrefix(const Collection& collection, char* to);

std::string RecordKey(const Collection& collection, std::string_view element);

// Returns the upper bound of the collection's records.
std::string RecordsEnd(const Collection& collection);

// `encoded` must be the key of a record, of a dropped collection or of an owner.
Collection CollectionOf(std::string_view encoded);

// Returns the lower bound of the objects in the next slot. Scans of objects use it to skip the
// records in a slot.
std::string NextSlotStart(std::string_view record_key);

// Returns the key of the collection's record in kDroppedSpace or kOwnerSpace.
std::string CollectionKey(char space, const Collection& collection);

// Returns the key of the expiry record for an encoded object key.
std::string ExpiryKey(uint64_t expiry_ms, std::string_view object_key);

// Returns the lower bound of the database's expiry records with a time of `expiry_ms` or later.
std::string ExpiryKeyBound(int database, uint64_t expiry_ms);

struct DecodedExpiry {
  uint64_t expiry_ms;
  std::string object_key;
};

std::optional<DecodedExpiry> DecodeExpiryKey(std::string_view encoded);

// The same for the index of hashes by the expiry of their first field. Any key from
// DueHashBound(0) on can be decoded, even the boundary of a region.
std::string DueHashKey(uint64_t first_ms, std::string_view object_key);
std::string DueHashBound(uint64_t first_ms);
DecodedExpiry DecodeDueHashKey(std::string_view encoded);

std::string CountKey(int database);

std::string FormatKey();

// The keys of a database in a space are those in [SpaceStart(), SpaceEnd()).
std::string SpaceStart(char space, int database);

inline std::string SpaceEnd(char space, int database) { return SpaceStart(space, database + 1); }

}  // namespace nokv::backend
