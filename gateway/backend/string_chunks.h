// Encodes a string that is stored in chunks, so that a command reads and writes only those it
// needs. The object of such a string has a collection and Object::has_chunks.
//
//   payload = size:u64 chunk_bits:u8          little-endian; a chunk has 2^chunk_bits bytes
//   record  = 's' index:u32 -> bytes          big-endian; the first of the bytes is not 0
//           | 's' index:u32 -> 00 zeros:varint bytes
//
// A record leaves out the zeros at both ends of its chunk, and a chunk of only zeros has no record.
// So a sparse bitmap needs little space.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/backend/collection.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backend {

struct StringHeader {
  uint64_t size = 0;
  uint8_t chunk_bits = 0;

  uint64_t chunk_bytes() const { return uint64_t{1} << chunk_bits; }
};

// Bytes of a string, and their place in it.
struct StringPart {
  uint64_t offset = 0;
  std::string_view bytes = {};

  uint64_t end() const { return offset + bytes.size(); }
};

std::string EncodeStringHeader(const StringHeader& header);
StringHeader DecodeStringHeader(std::string_view payload);

std::string StringChunkKey(uint64_t index);

// Returns the value of the chunk's record, or an empty one if the chunk needs no record. The value
// is a view of `chunk` if that is possible, and otherwise of `buffer`.
std::string_view EncodeStringChunk(std::string_view chunk, std::string* buffer);

// Returns the bytes that the record stores. They are within the string, even if the record is
// damaged.
StringPart DecodeStringChunk(const StringHeader& header, const Record& record);

}  // namespace nokv::backend
