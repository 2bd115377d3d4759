// Writes streams in dumps (dump_format.h). stream_reader.h reads them.
//
//   stream   = length node...                       the nodes of types/stream_nodes.h
//              size last_id first_id max_deleted_id entries_added
//              length group...
//   node     = string string                        16 bytes of its first ID; a listpack
//   group    = string last_id entries_read          its name
//              length (id time deliveries)...       pending entries
//              length consumer...
//   consumer = string time length id...             its name; its pending entries
//
// Type 15 has neither first_id, max_deleted_id, entries_added nor entries_read. Counts and the two
// numbers of most IDs are lengths. In lists of pending entries, an ID is 16 bytes, big-endian. A
// time is u64, little-endian. The listpack of a node has these elements:
//
//   size deleted fields name... 0, then for each entry:
//   flags ms number value... elements                 if it has the names of the node (flag 2)
//   flags ms number fields (name value)... elements   if not
//
// `ms` and `number` are relative to the node's first ID. Flag 1 says that the entry was deleted.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/types/stream.h"

#include <cstdint>
#include <string>

namespace nokv::command {

// The flags of an entry in a node.
inline constexpr int64_t kStreamEntryIsDeleted = 1;
inline constexpr int64_t kStreamEntryHasNodeNames = 2;

// ResourceExhausted if the dump is too long for a string.
absl::StatusOr<std::string> DumpStream(types::Stream& stream);

}  // namespace nokv::command
