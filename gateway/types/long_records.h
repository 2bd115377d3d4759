// Reads and changes records whose keys and values can have any size.
//
// A keyspace limits the keys of records to about 64 KiB, and on a cluster their values to 6 MiB. A
// longer key or value is stored in chunks, and the record has a reference to them:
//
//   long key   = head reference               head: the first kLongKeyHeadBytes of the key
//   long value = reference
//   reference  = mark name size:u64           mark: 16 fixed bytes; size: little-endian
//   name       = 01 sha256(key) | 02 sha256(the key as it is stored)          of a key, of a value
//   chunk      = name index:u32 -> bytes      big-endian; all but the last chunk have 256 KiB
//
// So a record is still found by its key with one read. A key or value that looks like a reference
// is stored in chunks too. The first reference sets Object::has_chunks; without it, the functions
// below only pass their arguments on.
//
// Long keys are ordered only by their heads, and the bounds of a range must not be long keys.
// long_members.h gives sorted sets their exact order.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace nokv::types {

inline constexpr size_t kLongKeyHeadBytes = 32;
inline constexpr size_t kLongChunkBytes = 256 << 10;

// These work like Keyspace::ReadRecords() and Keyspace::VisitRecords(), but return whole keys and
// values. All requests must be for the object's collection. DataLoss if chunks are missing.
absl::Status ReadWholeRecords(backend::Keyspace& keyspace, const backend::Object& object,
                              std::span<backend::RecordRead> reads);
absl::Status VisitWholeRecords(backend::Keyspace& keyspace, const backend::Object& object,
                               std::span<const backend::RecordRange> ranges,
                               backend::RecordVisitor visit);

// True if a record from Keyspace::VisitRecords() refers to chunks. Its object must have chunks.
bool HasReference(const backend::Record& stored);

// Returns a value that reads as `key`, for as long as a record has this key. So a second record can
// name a long key without a copy. Store the value with Keyspace::PutRecord().
std::string LinkToKey(std::string_view key);

// These convert a stored record to one with a long value. Its object must then have chunks. The
// first returns the record's new value, and the second the key of a chunk.
std::string ReferenceToChunks(const backend::Record& stored);
std::string KeyOfValueChunk(std::string_view stored_key, uint64_t index);

// Changes the records of one object during one command.
class RecordWriter {
 public:
  // These work like Keyspace::PutRecord() and Keyspace::RemoveRecord().
  void Put(backend::Keyspace& keyspace, backend::Object* object, std::string_view key,
           std::string_view value);
  void Remove(backend::Keyspace& keyspace, const backend::Object& object, std::string_view key);

  // Removes the chunks of replaced and removed values. Call this before the object is stored.
  // InvalidArgument if the object has got its first chunks, but the keyspace allows none.
  absl::Status Finish(backend::Keyspace& keyspace, const backend::Object& object);

 private:
  // For each changed record: the name of its value, and how many chunks the value has now.
  std::map<std::string, uint64_t> chunk_counts_;
  bool has_first_chunks_ = false;
};

}  // namespace nokv::types
