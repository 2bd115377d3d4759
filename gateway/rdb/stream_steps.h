// The words of a stream in a ValuePart: steps that build the stream, in the order of its dump.
//
//   part = (header word...)...      the header has the bytes of a StreamStep
//
// A dump lists the pending entries of a group before the consumers that own them. So kPending
// stores an entry without an owner, and kOwned finds it in the keyspace again.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/rdb/value_part.h"
#include "gateway/types/stream_id.h"

#include <cstdint>

namespace nokv::command {

struct StreamStep {
  enum class Kind : uint64_t {
    kNode,          // The next entry begins a node.
    kEntry,         // `id`; the words are its names and values.
    kEnd,           // `id` is the last one, and `count` the number of entries.
    kCounters,      // `id` is the highest deleted one, and `count` the number of added entries.
    kGroup,         // The word is its name, and `id` the last delivered one.
    kEntriesRead,   // `count` is the group's counter; UINT64_MAX if it is unknown.
    kPending,       // `id`, `time_ms`, and `count` deliveries.
    kConsumer,      // The word is its name; it was seen at `time_ms`.
    kOwned,         // The consumer has the pending entry `id`.
    kGroupEnd,      // The group has `count` pending entries.
    kSameGroup,     // The word names the group that an earlier part has begun.
    kSameConsumer,  // The word names the consumer of the next steps. It may be new.
  };

  Kind kind = Kind::kNode;
  uint64_t words = 0;
  types::StreamId id = {};
  uint64_t count = 0;
  uint64_t time_ms = 0;
};

// Does StorePart() for a stream, without its expiry. `object` is null for the first part. Leaves
// the key unchanged if the steps contradict each other.
absl::Status StoreStreamSteps(backend::Keyspace& keyspace, const PartTarget& target,
                              const backend::Object* object, const ValuePart& part);

}  // namespace nokv::command
