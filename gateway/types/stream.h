// A Redis stream: entries in the order of their IDs, and its consumer groups (stream_group.h).
//
// A stream is a RecordMap, which stores both small and large streams. It has these records, with
// big-endian numbers:
//
//   'x' id                    -> words:varint (length:varint bytes)...    an entry
//   'n' id                    -> last id and size of the node that begins with this entry
//   'g' name                  -> a group
//   'c' group:u32 name        -> a consumer
//   'p' group:u32 id          -> a pending entry: one that a consumer has got and not acknowledged
//   'q' group:u32 consumer:u32 id -> nothing; finds the pending entries of a consumer
//   'o' group:u32 consumer:u32    -> a consumer that was removed, or a group if `consumer` is 0
//                                    (stream_leftovers.h)
//
// The header has the numbers in StreamState, so adding an entry usually writes one record and reads
// none. A stream can be empty.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/types/record_map.h"
#include "gateway/types/stream_id.h"
#include "gateway/types/stream_nodes.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

struct StreamState {
  uint64_t size = 0;
  uint64_t entries_added = 0;
  StreamId first_id;        // The ID of the first entry; 0-0 if there is none.
  StreamId last_id;         // The ID of the last added entry, or the one that XSETID has set.
  StreamId max_deleted_id;  // The highest ID that Remove() has deleted. Trim() doesn't count.
  uint64_t groups = 0;
  uint64_t next_number = 1;  // The next number of a group or consumer.
  uint64_t nodes = 0;
  StreamNode head;  // The first node, unless it is `tail`.
  OpenNode tail;
  // Entries before the first one can still have records, from this ID on (stream_leftovers.h). 0-0
  // if there are none.
  StreamId old_from;
  uint64_t old_numbers = 0;   // How many removed groups and consumers still have records.
  uint64_t removals_due = 0;  // How many unneeded records the next changes must remove.
};

struct StreamEntry {
  StreamId id;
  std::vector<std::string_view> words;  // Field names and values, alternating.
};

// Entries from `start` to `end`, both included.
struct EntryRange {
  StreamId start = kFirstStreamId;
  StreamId end = kLastStreamId;
  bool is_reverse = false;
  uint64_t count = UINT64_MAX;
};

// Removes the first entries: either until `size_max` are left, or all before `start`.
struct TrimRule {
  std::optional<uint64_t> size_max = {};
  StreamId start = {};
  bool keeps_nodes = false;  // Removes only whole nodes.
  uint64_t limit = 0;        // The most entries to remove if `keeps_nodes`; 0: no limit.
};

class Stream {
 public:
  // `object` is the stream at the key, or null if the key is absent. Unimplemented if a newer
  // version wrote it.
  static absl::StatusOr<Stream> Open(backend::Keyspace& keyspace, int database,
                                     std::string_view key, const backend::Object* object);

  // Returns true if the key was absent.
  bool is_new() const { return records_.header().empty(); }

  const StreamState& state() const { return state_; }

  // For StreamGroup, XSETID and RESTORE, which change some of the numbers directly.
  StreamState& mutable_state() { return state_; }

  // `id` must not be lower than the ID of the last entry.
  absl::Status SetLastId(const StreamId& id);

  RecordMap& records() { return records_; }

  // Visits entries until `visit` returns false. An entry's bytes are valid only during the call.
  // The visitor must not use the keyspace.
  using Visitor = absl::FunctionRef<bool(const StreamEntry& entry)>;
  absl::Status Visit(const EntryRange& range, Visitor visit);

  // Reads the entries with these IDs in one request. The words of an absent entry are empty; all
  // words are valid until the stream is stored.
  absl::StatusOr<std::vector<StreamEntry>> Read(std::span<const StreamId> ids);

  absl::StatusOr<std::vector<bool>> Contains(std::span<const StreamId> ids);

  // The changes below take effect with Store(). `id` must be higher than `last_id`.
  absl::Status Add(const StreamId& id, std::span<const std::string_view> words,
                   const NodeLimits& limits = {});

  // Makes the next entry begin a new node, even if Redis would not begin one.
  absl::Status BeginNode() { return state_.tail.added > 0 ? CloseTail() : absl::OkStatus(); }

  // These return the number of removed entries.
  absl::StatusOr<uint64_t> Remove(std::span<const StreamId> ids);
  absl::StatusOr<uint64_t> Trim(const TrimRule& rule);

  absl::Status Store();

  // Stores changes of consumer groups, and of `last_id`. As in Redis, clients that watch or track
  // the key don't notice these changes, unless the stream is new.
  absl::Status StoreQuietly();

 private:
  explicit Stream(RecordMap records) : records_(std::move(records)) {}

  struct FirstNodes {
    uint64_t entries = 0;
    StreamId end;  // The last ID in these nodes.
  };

  // Selects whether the records of removed nodes are deleted now, or later in steps.
  enum class RecordsOfRemoved : uint8_t { kRemove, kLeave };

  bool IsInRange(const StreamId& id) const {
    return state_.size > 0 && id >= state_.first_id && id <= state_.last_id;
  }

  absl::StatusOr<std::string> MakeHeader();
  absl::Status RemoveSomeLeftovers();
  std::vector<std::string> KeysOf(std::span<const StreamId> ids) const;
  absl::Status CloseTail();

  // stream_removal.cc
  absl::Status RemoveFromNodes(std::span<const StreamId> ids);
  absl::Status FindFirst(const StreamId& start);
  absl::StatusOr<FirstNodes> FindWholeNodes(const TrimRule& rule);
  absl::StatusOr<uint64_t> CountBetween(const StreamId& before, const StreamId& end);
  absl::Status RemoveFirst(uint64_t count);
  absl::Status MoveRest();
  absl::StatusOr<uint64_t> RemoveFirstNodes(uint64_t count, RecordsOfRemoved records);

  RecordMap records_;
  StreamState state_;
};

// Returns true if Remove() may have deleted an entry at `start` or after it. Entries before the one
// that is the first now don't count.
bool HasGaps(const StreamState& stream, const StreamId& start);

// Returns how many entries were added up to this ID, or nullopt if that is unknown.
std::optional<uint64_t> CountAdded(const StreamState& stream, const StreamId& id);

}  // namespace nokv::types
