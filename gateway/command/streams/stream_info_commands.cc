// XINFO and its subcommands.
#include "gateway/command/arguments.h"
#include "gateway/command/streams/stream_commands.h"

#include <algorithm>

namespace nokv::command {
namespace {

using types::ConsumerState;
using types::GroupState;
using types::PendingEntry;
using types::Stream;
using types::StreamEntry;
using types::StreamGroup;
using types::StreamId;
using types::StreamState;

// Returns nothing after an error reply.
absl::StatusOr<std::optional<Stream>> FindStreamToShow(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, call.arguments[2]));
  if (!stream || !stream->is_new()) return stream;
  call.reply.Error("ERR no such key");
  return std::nullopt;
}

void AddNumberOf(resp::Writer& reply, std::string_view name, uint64_t value) {
  reply.Bulk(name);
  reply.Integer(static_cast<int64_t>(value));
}

void AddIdOf(resp::Writer& reply, std::string_view name, const StreamId& id) {
  reply.Bulk(name);
  ReplyId(reply, id);
}

// The number of entries that the group has read, and of those that it has not.
void AddProgress(resp::Writer& reply, const StreamState& stream, const GroupState& group) {
  reply.Bulk("entries-read");
  group.entries_read ? reply.Integer(static_cast<int64_t>(*group.entries_read)) : reply.Null();
  std::optional<uint64_t> read = group.entries_read;
  if (stream.entries_added == 0) {
    read = 0;
  } else if (!read || types::HasGaps(stream, group.last_id)) {
    read = types::CountAdded(stream, group.last_id);
  }
  reply.Bulk("lag");
  read ? reply.Integer(static_cast<int64_t>(stream.entries_added - *read)) : reply.Null();
}

// Adds the first entry, or the last one.
absl::Status AddEdge(resp::Writer& reply, std::string_view name, Stream& stream, bool is_last) {
  reply.Bulk(name);
  if (stream.state().size == 0) reply.Null();
  return stream.Visit({.is_reverse = is_last, .count = 1}, [&](const StreamEntry& entry) {
    ReplyEntry(reply, entry);
    return false;
  });
}

absl::Status AddPending(resp::Writer& reply, StreamGroup& group, uint64_t count,
                        const ConsumerState* consumer) {
  reply.Bulk("pending");
  ASSIGN_OR_RETURN(const std::vector<PendingEntry> entries,
                   group.ReadPending({.count = count, .consumer = consumer}));
  reply.Array(entries.size());
  for (const PendingEntry& entry : entries) {
    reply.Array(consumer == nullptr ? 4 : 3);
    ReplyId(reply, entry.id);
    if (consumer == nullptr) reply.Bulk(entry.consumer);
    reply.Integer(static_cast<int64_t>(entry.delivered_ms));
    reply.Integer(static_cast<int64_t>(entry.deliveries));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::pair<std::string, ConsumerState>>> ConsumersOf(StreamGroup& group) {
  std::vector<std::pair<std::string, ConsumerState>> consumers;
  RETURN_IF_ERROR(group.VisitConsumers([&](std::string_view name, const ConsumerState& consumer) {
    consumers.emplace_back(name, consumer);
    return true;
  }));
  return consumers;
}

absl::Status ShowGroup(resp::Writer& reply, Stream& stream, std::string_view name, uint64_t count) {
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, name));
  if (!group) return InternalError("a consumer group of a stream has no record");
  reply.Map(7);
  reply.Bulk("name");
  reply.Bulk(name);
  AddIdOf(reply, "last-delivered-id", group->state().last_id);
  AddProgress(reply, stream.state(), group->state());
  AddNumberOf(reply, "pel-count", group->state().pending);
  RETURN_IF_ERROR(AddPending(reply, *group, count, nullptr));
  ASSIGN_OR_RETURN(const auto consumers, ConsumersOf(*group));
  reply.Bulk("consumers");
  reply.Array(consumers.size());
  for (const auto& [consumer_name, consumer] : consumers) {
    reply.Map(4);
    reply.Bulk("name");
    reply.Bulk(consumer_name);
    AddNumberOf(reply, "seen-time", consumer.seen_ms);
    AddNumberOf(reply, "pel-count", consumer.pending);
    RETURN_IF_ERROR(AddPending(reply, *group, count, &consumer));
  }
  return absl::OkStatus();
}

absl::Status AddAll(Call& call, Stream& stream, uint64_t count) {
  call.reply.Bulk("entries");
  OpenArray entries(call, call.reply);
  RETURN_IF_ERROR(stream.Visit({.count = count}, [&](const StreamEntry& entry) {
    ReplyEntry(entries.Next(), entry);
    return entries.has_room();
  }));
  RETURN_IF_ERROR(entries.Finish());
  call.reply.Bulk("groups");
  ASSIGN_OR_RETURN(const std::vector<std::string> names, types::GroupNames(stream));
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    RETURN_IF_ERROR(ShowGroup(call.reply, stream, name, count));
  }
  return absl::OkStatus();
}

// Reads [FULL [COUNT count]]. Returns 0 without it, and nothing after an error reply.
std::optional<uint64_t> ReadFullCount(Call& call) {
  constexpr int64_t kUsualCount = 10;
  const auto options = call.arguments.subspan(3);
  if (options.empty()) return 0;
  const bool has_count = options.size() == 3 && IsWord(options[1], "count");
  if (!IsWord(options[0], "full") || (options.size() != 1 && !has_count)) {
    AnswerWrongCount(call);
    return std::nullopt;
  }
  if (!has_count) return kUsualCount;
  const std::optional<int64_t> count = ReadInteger(call, options[2]);
  if (!count) return std::nullopt;
  if (*count == 0) return UINT64_MAX;
  return static_cast<uint64_t>(*count < 0 ? kUsualCount : *count);
}

}  // namespace

absl::Status XInfoStream(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamToShow(call));
  if (!stream) return absl::OkStatus();
  const std::optional<uint64_t> full_count = ReadFullCount(call);
  if (!full_count) return absl::OkStatus();
  const bool is_full = *full_count != 0;
  const StreamState& state = stream->state();
  resp::Writer& reply = call.reply;
  reply.Map(is_full ? 9 : 10);
  AddNumberOf(reply, "length", state.size);
  AddNumberOf(reply, "radix-tree-keys", state.nodes);
  // NoKV has no radix tree. Redis's tree has at least one more node than keys.
  AddNumberOf(reply, "radix-tree-nodes", state.nodes + 1);
  AddIdOf(reply, "last-generated-id", state.last_id);
  AddIdOf(reply, "max-deleted-entry-id", state.max_deleted_id);
  AddNumberOf(reply, "entries-added", state.entries_added);
  AddIdOf(reply, "recorded-first-entry-id", state.first_id);
  if (is_full) return AddAll(call, *stream, *full_count);
  AddNumberOf(reply, "groups", state.groups);
  RETURN_IF_ERROR(AddEdge(reply, "first-entry", *stream, false));
  return AddEdge(reply, "last-entry", *stream, true);
}

absl::Status XInfoGroups(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamToShow(call));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, types::GroupNames(*stream));
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const std::optional<StreamGroup> group, StreamGroup::Find(*stream, name));
    if (!group) return InternalError("a consumer group of a stream has no record");
    call.reply.Map(6);
    call.reply.Bulk("name");
    call.reply.Bulk(name);
    AddNumberOf(call.reply, "consumers", group->state().consumers);
    AddNumberOf(call.reply, "pending", group->state().pending);
    AddIdOf(call.reply, "last-delivered-id", group->state().last_id);
    AddProgress(call.reply, stream->state(), group->state());
  }
  return absl::OkStatus();
}

absl::Status XInfoConsumers(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamToShow(call));
  if (!stream) return absl::OkStatus();
  const std::string_view name = call.arguments[3];
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, name));
  if (!group) {
    call.reply.Error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                 Printed(name), Printed(call.arguments[2])));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto consumers, ConsumersOf(*group));
  const uint64_t now_ms = call.keyspace.now_ms();
  call.reply.Array(consumers.size());
  for (const auto& [consumer_name, consumer] : consumers) {
    call.reply.Map(3);
    call.reply.Bulk("name");
    call.reply.Bulk(consumer_name);
    AddNumberOf(call.reply, "pending", consumer.pending);
    AddNumberOf(call.reply, "idle", now_ms - std::min(now_ms, consumer.seen_ms));
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
