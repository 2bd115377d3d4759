// Reads an RDB file of Redis or Valkey from start to end, in bounded memory.
//
//   file   = ("REDIS" digit*4 | "VALKEY" digit*3) record... FF crc64:u64
//   record = [FC ms:i64 | FD seconds:i32] [F8 idle | F9 frequency:u8] [F3 metadata]
//            type:u8 key value
//          | FE database | FB keys expiring | F4 slot keys expiring
//          | FA name text                           a property of the file
//          | F5 library | F6 library                function_dump.h
//          | F7 module item... 00                   data of a module without a key
//          | F3 name length (first last)...         only in Valkey: slots that are being migrated
//
// value_reader.h describes the values. Versions before 5 have no checksum. Memory grows only with
// the longest key, element or listpack.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/rdb/byte_source.h"
#include "gateway/rdb/value_part.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::command {

// The views are valid until the next call of RdbReader::Next().
struct RdbItem {
  enum class Kind : uint8_t {
    kKey,          // Call ReadPart() for its value. Next() skips the parts that were not read.
    kLibrary,      // `text` is the source of a library of functions.
    kProperty,     // `key` and `text` are the name and value, such as "repl-stream-db" and "0".
    kUnsupported,  // `text` names its kind, such as "arrays". It has been skipped.
    kEnd,          // The checksum was right.
  };

  Kind kind = Kind::kEnd;
  uint64_t database = 0;  // May be more than NoKV has.
  bool has_key = false;   // False for unsupported data that belongs to no key.
  // True if the item before was this key, and only an addition to its value is unsupported.
  bool is_key_kept = false;
  std::string_view key = {};
  uint64_t expiry_ms = 0;  // Unix milliseconds; 0 for never.
  backend::ObjectType type = backend::ObjectType::kString;
  std::string_view text = {};
};

// All calls can fail with the status of the source, with DataLoss for a truncated or damaged file,
// and with Unimplemented for an unknown type. The messages name the offset and the key.
class RdbReader {
 public:
  // Reads the header. `source` must outlive the reader. The reader asks it for no bytes after the
  // checksum, but the last ones that it got can go beyond that: see offset().
  static absl::StatusOr<std::unique_ptr<RdbReader>> Open(ByteSource& source);

  virtual ~RdbReader() = default;

  virtual absl::Status Next(RdbItem* item) = 0;

  // Reads the next part of the current key's value, until `part->is_last`. The part's views are
  // valid until the next call of either function.
  virtual absl::Status ReadPart(ValuePart* part) = 0;

  // The number of bytes that have been decoded.
  virtual uint64_t offset() const = 0;
};

}  // namespace nokv::command
