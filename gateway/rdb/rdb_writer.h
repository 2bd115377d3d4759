// Writes a snapshot as an RDB file of version 10 (Redis 7.0), in bounded memory. If fields of a
// hash expire, the file has the version of Redis 7.4 or of Valkey 9.
//
//   file     = "REDIS0010" property... library... database... FF crc64:u64
//   property = FA string string                     its name and value
//   library  = F5 string                            as in function_dump.h
//   database = FE length key...                     only if it has keys
//   key      = [FC expiry_ms:u64] type:u8 string value
//
// dump_format.h describes the values. Lists have type 1, because its length is known before the
// elements are read. Strings are not compressed.
//
// Thread-safety: as Snapshot.
#pragma once

#include "gateway/backend/snapshot.h"
#include "gateway/rdb/dump_format.h"

#include <absl/functional/function_ref.h>

#include <optional>
#include <string_view>
#include <utility>

namespace nokv::command {

struct RdbContent {
  bool has_keys = true;
  bool has_functions = true;
  std::optional<std::pair<int, int>> slots = {};  // Limits the keys to the slots [first, second).
  RdbDialect dialect = RdbDialect::kRedis;        // Matters only if fields of a hash expire.
};

// Receives the next bytes of the file: about 256 KiB, or more after a long element.
using RdbSink = absl::FunctionRef<absl::Status(std::string_view bytes)>;

// Returns the first failure of the snapshot or of the sink. Damage is reported with its key.
absl::Status WriteRdb(backend::Snapshot& snapshot, const RdbContent& content, RdbSink sink);

}  // namespace nokv::command
