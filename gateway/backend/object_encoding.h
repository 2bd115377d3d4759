// Encodes objects as values of the engine.
//
//   object     = head flags [expiry_ms:u64] [collection] [fields] payload
//   head       = format (high four bits), type (low four bits)
//   format     = 1; 2 if a collection follows; 3 if it may also have chunks (Object::has_chunks);
//                4 if `fields` follows. So a program refuses an object that it would misread.
//   flags      = 1 an expiry follows, 2 a collection follows; in format 4 also 4 for chunks, and
//                8 if all fields expire; the other bits are 0
//   collection = id:u64 part:u32 slot:u16 database:u8
//   fields     = count first_ms last_ms key_expiry_ms      varints, see ExpiringFields
//
// Numbers are little-endian. The payload of a string is its bytes, unless it has chunks
// (string_chunks.h). The README of gateway/types describes the payloads of other types.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/backend/keyspace.h"

#include <string>
#include <string_view>

namespace nokv::backend {

// Replaces the contents of `out`.
void EncodeObject(const Object& object, std::string* out);

// Returns the name of the type for replies of TYPE and SCAN.
std::string_view TypeName(ObjectType type);

// Returns the type of an encoded object; its first byte is enough. Returns kString if the bytes are
// not an object.
ObjectType TypeOf(std::string_view encoded);

// The payload points into `encoded`. DataLoss if the bytes are not an object, Unimplemented if a
// newer version wrote them.
absl::Status DecodeObject(std::string_view encoded, Object* object);

}  // namespace nokv::backend
