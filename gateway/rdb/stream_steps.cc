#include "gateway/rdb/stream_steps.h"

#include "engine/base/check.h"
#include "gateway/types/stream_group.h"

#include <algorithm>
#include <optional>
#include <span>

namespace nokv::command {
namespace {

class StreamBuilder {
 public:
  using Words = std::span<const std::string_view>;

  StreamBuilder(types::Stream& stream, uint64_t now_ms) : stream_(stream), now_ms_(now_ms) {}

  absl::Status Apply(const StreamStep& step, Words words);

  absl::Status Store() {
    if (group_) RETURN_IF_ERROR(group_->Store());
    return stream_.Store();
  }

 private:
  absl::Status ApplyToGroup(const StreamStep& step, Words words);
  absl::Status OpenGroup(const StreamStep& step, std::string_view name);
  absl::Status OpenConsumer(const StreamStep& step, std::string_view name);

  types::Stream& stream_;
  const uint64_t now_ms_;
  std::optional<types::StreamGroup> group_;
  std::string_view consumer_;
};

absl::Status StreamBuilder::Apply(const StreamStep& step, Words words) {
  types::StreamState& state = stream_.mutable_state();
  switch (step.kind) {
    case StreamStep::Kind::kNode:
      return stream_.BeginNode();
    case StreamStep::Kind::kEntry:
      if (step.id <= state.last_id) return Contradiction("its entries are out of order");
      return stream_.Add(step.id, words, {.entries = 0, .bytes = 0});
    case StreamStep::Kind::kEnd:
      if (step.count != state.size) return Contradiction("its number of entries is wrong");
      if (step.id < state.last_id) return Contradiction("an entry comes after its last ID");
      state.last_id = step.id;
      return absl::OkStatus();
    case StreamStep::Kind::kCounters:
      if (step.count < state.size) return Contradiction("it has more entries than were added");
      state.max_deleted_id = step.id;
      state.entries_added = step.count;
      return absl::OkStatus();
    case StreamStep::Kind::kGroup:
    case StreamStep::Kind::kSameGroup:
      return OpenGroup(step, words[0]);
    default:
      return group_ ? ApplyToGroup(step, words) : Contradiction("a group is missing");
  }
}

absl::Status StreamBuilder::ApplyToGroup(const StreamStep& step, Words words) {
  switch (step.kind) {
    case StreamStep::Kind::kEntriesRead:
      group_->mutable_state().entries_read =
          step.count == UINT64_MAX ? std::nullopt : std::optional(step.count);
      return absl::OkStatus();
    case StreamStep::Kind::kPending:
      return group_->AddUnowned(
          {.id = step.id, .consumer = {}, .delivered_ms = step.time_ms, .deliveries = step.count});
    case StreamStep::Kind::kOwned: {
      ASSIGN_OR_RETURN(const bool is_found, group_->AssignUnowned(step.id, consumer_));
      return is_found ? absl::OkStatus() : Contradiction("a consumer claims a wrong entry");
    }
    case StreamStep::Kind::kGroupEnd:
      if (step.count != group_->state().pending) {
        return Contradiction("a pending entry has no consumer");
      }
      RETURN_IF_ERROR(group_->Store());
      group_.reset();
      return absl::OkStatus();
    default:
      return OpenConsumer(step, words[0]);
  }
}

absl::Status StreamBuilder::OpenGroup(const StreamStep& step, std::string_view name) {
  ASSIGN_OR_RETURN(group_, types::StreamGroup::Find(stream_, name));
  if (step.kind == StreamStep::Kind::kSameGroup) return absl::OkStatus();
  if (group_) return Contradiction("a group comes twice");
  group_ = types::StreamGroup::Create(stream_, name);
  group_->mutable_state().last_id = step.id;
  // Dumps before Redis 7.0 have no counter.
  group_->mutable_state().entries_read = types::CountAdded(stream_.state(), step.id);
  return absl::OkStatus();
}

absl::Status StreamBuilder::OpenConsumer(const StreamStep& step, std::string_view name) {
  const bool is_new = step.kind == StreamStep::Kind::kConsumer;
  ASSIGN_OR_RETURN(const types::ConsumerState* const found, group_->FindConsumer(name));
  if (found != nullptr && is_new) return Contradiction("a consumer comes twice");
  if (found == nullptr) group_->AddConsumer(name, is_new ? step.time_ms : now_ms_);
  consumer_ = name;
  return absl::OkStatus();
}

}  // namespace

absl::Status StoreStreamSteps(backend::Keyspace& keyspace, const PartTarget& target,
                              const backend::Object* object, const ValuePart& part) {
  ASSIGN_OR_RETURN(types::Stream stream,
                   types::Stream::Open(keyspace, target.database, target.key, object));
  StreamBuilder builder(stream, keyspace.now_ms());
  for (StreamBuilder::Words rest = part.words; !rest.empty();) {
    NOKV_CHECK(rest[0].size() == sizeof(StreamStep));
    StreamStep step;
    std::copy(rest[0].begin(), rest[0].end(), reinterpret_cast<char*>(&step));
    NOKV_CHECK(step.words < rest.size());
    RETURN_IF_ERROR(builder.Apply(step, rest.subspan(1, step.words)));
    rest = rest.subspan(1 + step.words);
  }
  return builder.Store();
}

}  // namespace nokv::command
