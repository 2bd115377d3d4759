// A consumer group of a stream. It remembers which entries its consumers have received, and which
// of these are pending: not acknowledged yet. stream.h describes the records.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/types/stream.h"
#include "gateway/types/stream_keys.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

struct GroupState {
  uint64_t number = 0;
  StreamId last_id;                      // Consumers get the entries after this one.
  std::optional<uint64_t> entries_read;  // How many entries were added up to `last_id`, if known.
  uint64_t pending = 0;
  uint64_t consumers = 0;
  // All pending entries are between these IDs. The IDs can be too far apart: Store() corrects them
  // after many acknowledgements.
  StreamId max_pending_id;
  StreamId min_pending_id;
  uint64_t released = 0;  // How many entries are no longer pending since the last correction.
};

struct ConsumerState {
  uint64_t number = 0;
  uint64_t seen_ms = 0;  // Unix milliseconds.
  uint64_t pending = 0;
};

struct PendingEntry {
  StreamId id;
  std::string consumer;  // The name of the consumer that has the entry.
  uint64_t consumer_number = 0;
  uint64_t delivered_ms = 0;  // Unix milliseconds.
  uint64_t deliveries = 0;
};

// Pending entries from `start` to `end`, both included.
struct PendingRange {
  StreamId start = kFirstStreamId;
  StreamId end = kLastStreamId;
  uint64_t count = UINT64_MAX;
  bool is_reverse = false;
  const ConsumerState* consumer = nullptr;  // Null selects the entries of all consumers.
};

class StreamGroup {
 public:
  // Returns nullopt if the stream has no such group. `stream` must outlive the group and must not
  // move.
  static absl::StatusOr<std::optional<StreamGroup>> Find(Stream& stream, std::string_view name);

  // Creates a group that the stream doesn't have yet. To store it, call Store() and then
  // Stream::Store().
  static StreamGroup Create(Stream& stream, std::string_view name);

  const GroupState& state() const { return state_; }

  GroupState& mutable_state() { return state_; }

  // Returns null if there is no such consumer. The pointer is valid until the consumer is removed.
  absl::StatusOr<ConsumerState*> FindConsumer(std::string_view name);

  // Adds a consumer, which must not exist yet.
  ConsumerState& AddConsumer(std::string_view name, uint64_t now_ms);

  // Visits the consumers in the order of their names.
  using ConsumerVisitor =
      absl::FunctionRef<bool(std::string_view name, const ConsumerState& consumer)>;
  absl::Status VisitConsumers(ConsumerVisitor visit);

  absl::StatusOr<std::vector<PendingEntry>> ReadPending(const PendingRange& range);

  // Reads these pending entries in one request, and their consumers in another. So the functions
  // below need no further requests.
  absl::Status LoadPending(std::span<const StreamId> ids);

  absl::StatusOr<std::optional<PendingEntry>> FindPending(const StreamId& id);

  // The changes below take effect with Store() and Stream::Store().

  // Makes the entry pending for its consumer. Call FindConsumer() or AddConsumer() for the consumer
  // first. `before` is the result of FindPending() for the entry.
  absl::Status Assign(const std::optional<PendingEntry>& before, PendingEntry entry);

  // For dumps, which list all pending entries before their consumers. AddUnowned() stores an entry
  // that doesn't count yet. AssignUnowned() must follow before the group is used; it returns false
  // if there is no such entry. Its consumer must exist, as for Assign().
  absl::Status AddUnowned(const PendingEntry& entry);
  absl::StatusOr<bool> AssignUnowned(const StreamId& id, std::string_view consumer);

  // Marks the entry as no longer pending.
  absl::Status Release(const PendingEntry& entry);

  // Removes the consumer and its pending entries.
  absl::Status RemoveConsumer(std::string_view name);

  absl::Status Store();

  // Removes the group with its consumers and pending entries. Needs no Store().
  absl::Status Remove();

 private:
  StreamGroup(Stream& stream, std::string_view name) : stream_(&stream), name_(name) {}

  std::string PendingKey(const StreamId& id) const {
    return stream_keys::Pending(state_.number, id);
  }

  std::string OwnedKey(uint64_t consumer, const StreamId& id) const {
    return stream_keys::Owned(state_.number, consumer, id);
  }

  std::string ConsumerKey(std::string_view name) const {
    return stream_keys::Consumer(state_.number, name);
  }

  // Returns false if the entry is certainly not pending.
  bool IsInBounds(const StreamId& id) const {
    return id >= state_.min_pending_id && id <= state_.max_pending_id;
  }

  absl::Status CorrectBounds();
  absl::Status FindRemovedConsumers();
  bool IsOfRemovedConsumer(const PendingEntry& entry) const;

  // These need a range with a consumer.
  absl::StatusOr<std::vector<StreamId>> FindOwned(const PendingRange& range);
  absl::StatusOr<std::vector<PendingEntry>> ReadOwned(const PendingRange& range);

  Stream* stream_;
  std::string name_;
  GroupState state_;
  std::map<std::string, ConsumerState, std::less<>> consumers_;  // Read or added so far.
  // Numbers of removed consumers, in ascending order. The records of their pending entries are not
  // deleted yet, so reads must skip these entries.
  std::vector<uint64_t> removed_consumers_;
};

// Returns the names of all groups, sorted.
absl::StatusOr<std::vector<std::string>> GroupNames(Stream& stream);

}  // namespace nokv::types
