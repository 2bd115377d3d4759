// Commands that change consumer groups, and XPENDING.
#include "gateway/command/arguments.h"
#include "gateway/command/streams/stream_commands.h"

#include <algorithm>
#include <map>

namespace nokv::command {
namespace {

using types::ConsumerState;
using types::PendingEntry;
using types::Stream;
using types::StreamGroup;
using types::StreamId;

// The options of XGROUP CREATE and XGROUP SETID.
struct GroupOptions {
  bool makes_stream = false;
  std::optional<uint64_t> entries_read = {};
};

// Returns nothing after an error reply.
std::optional<GroupOptions> ReadGroupOptions(Call& call, bool creates) {
  GroupOptions options;
  const auto& words = call.arguments;
  for (size_t i = 5; i < words.size(); ++i) {
    if (creates && IsWord(words[i], "mkstream")) {
      options.makes_stream = true;
      continue;
    }
    if (!IsWord(words[i], "entriesread") || i + 1 == words.size()) {
      AnswerWrongCount(call);
      return std::nullopt;
    }
    const std::optional<int64_t> number = ReadInteger(call, words[++i]);
    if (!number) return std::nullopt;
    if (*number < -1) {
      call.reply.Error("ERR value for ENTRIESREAD must be positive or -1");
      return std::nullopt;
    }
    options.entries_read.reset();
    if (*number >= 0) options.entries_read = static_cast<uint64_t>(*number);
  }
  return options;
}

// The stream of an XGROUP command. Returns nothing after an error reply.
absl::StatusOr<std::optional<Stream>> FindStreamOfGroup(Call& call, bool may_be_new) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, call.arguments[2]));
  if (!stream || !stream->is_new() || may_be_new) return stream;
  call.reply.Error(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
  return std::nullopt;
}

// Returns nothing after an error reply.
absl::StatusOr<std::optional<StreamGroup>> FindGroup(Call& call, Stream& stream) {
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, call.arguments[3]));
  if (!group) {
    call.reply.Error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                 Printed(call.arguments[3]), Printed(call.arguments[2])));
  }
  return group;
}

absl::Status StoreGroup(Call& call, Stream& stream, StreamGroup& group, std::string_view event) {
  call.stream_events.push_back({.name = event, .key = call.arguments[2]});
  RETURN_IF_ERROR(group.Store());
  return stream.StoreQuietly();
}

}  // namespace

absl::Status XGroupCreate(Call& call) {
  const auto& words = call.arguments;
  const std::optional<GroupOptions> options = ReadGroupOptions(call, true);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamOfGroup(call, options->makes_stream));
  if (!stream) return absl::OkStatus();
  constexpr size_t kWordsMax = 8;
  if (words.size() > kWordsMax) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  const std::optional<StreamId> id =
      Printed(words[4]) == "$" ? stream->state().last_id : ReadStreamId(call, words[4]);
  if (!id || !CheckMemberFits(call, words[3])) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<StreamGroup> old, StreamGroup::Find(*stream, words[3]));
  if (old) {
    call.reply.Error("BUSYGROUP Consumer Group name already exists");
    return absl::OkStatus();
  }
  StreamGroup group = StreamGroup::Create(*stream, words[3]);
  group.mutable_state().last_id = *id;
  group.mutable_state().entries_read = options->entries_read;
  RETURN_IF_ERROR(StoreGroup(call, *stream, group, "xgroup-create"));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status XGroupSetId(Call& call) {
  const auto& words = call.arguments;
  const std::optional<GroupOptions> options = ReadGroupOptions(call, false);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamOfGroup(call, false));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, FindGroup(call, *stream));
  if (!group) return absl::OkStatus();
  if (words.size() != 5 && words.size() != 7) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  std::optional<StreamId> id;
  if (Printed(words[4]) == "$") {
    id = stream->state().last_id;
  } else if (words[4] == "-" || words[4] == "+") {
    id = words[4] == "-" ? types::kFirstStreamId : types::kLastStreamId;
  } else {
    id = ReadStreamId(call, words[4]);
  }
  if (!id) return absl::OkStatus();
  group->mutable_state().last_id = *id;
  group->mutable_state().entries_read = options->entries_read;
  RETURN_IF_ERROR(StoreGroup(call, *stream, *group, "xgroup-setid"));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status XGroupDestroy(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamOfGroup(call, false));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, call.arguments[3]));
  if (group) {
    call.stream_events.push_back({.name = "xgroup-destroy", .key = call.arguments[2]});
    RETURN_IF_ERROR(group->Remove());
    RETURN_IF_ERROR(stream->StoreQuietly());
  }
  call.reply.Integer(group ? 1 : 0);
  return absl::OkStatus();
}

absl::Status XGroupCreateConsumer(Call& call) {
  const std::string_view name = call.arguments[4];
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamOfGroup(call, false));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, FindGroup(call, *stream));
  if (!group || !CheckMemberFits(call, name)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const ConsumerState* const old, group->FindConsumer(name));
  const bool is_new = old == nullptr;
  if (is_new) {
    group->AddConsumer(name, call.keyspace.now_ms());
    RETURN_IF_ERROR(StoreGroup(call, *stream, *group, "xgroup-createconsumer"));
  }
  call.reply.Integer(is_new ? 1 : 0);
  return absl::OkStatus();
}

absl::Status XGroupDelConsumer(Call& call) {
  const std::string_view name = call.arguments[4];
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStreamOfGroup(call, false));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, FindGroup(call, *stream));
  if (!group) return absl::OkStatus();
  ASSIGN_OR_RETURN(const ConsumerState* const consumer, group->FindConsumer(name));
  const uint64_t pending = consumer == nullptr ? 0 : consumer->pending;
  if (consumer != nullptr) {
    RETURN_IF_ERROR(group->RemoveConsumer(name));
    RETURN_IF_ERROR(StoreGroup(call, *stream, *group, "xgroup-delconsumer"));
  }
  call.reply.Integer(static_cast<int64_t>(pending));
  return absl::OkStatus();
}

absl::Status XAck(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, call.arguments[1]));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, call.arguments[2]));
  if (!group) {
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  std::vector<StreamId> ids;
  for (const std::string_view word : call.arguments.subspan(3)) {
    const std::optional<StreamId> id = ReadStreamId(call, word);
    if (!id) return absl::OkStatus();
    ids.push_back(*id);
  }
  RETURN_IF_ERROR(group->LoadPending(ids));
  int64_t acknowledged = 0;
  for (const StreamId& id : ids) {
    ASSIGN_OR_RETURN(const std::optional<PendingEntry> entry, group->FindPending(id));
    if (!entry) continue;
    RETURN_IF_ERROR(group->Release(*entry));
    ++acknowledged;
  }
  if (acknowledged > 0) {
    RETURN_IF_ERROR(group->Store());
    RETURN_IF_ERROR(stream->StoreQuietly());
  }
  call.reply.Integer(acknowledged);
  return absl::OkStatus();
}

namespace {

struct PendingRequest {
  StreamId start;
  StreamId end;
  uint64_t count = 0;
  int64_t idle_ms = 0;
  std::optional<std::string_view> consumer = {};
};

// Reads [IDLE ms] start end count [consumer]. Returns nothing after an error reply.
std::optional<PendingRequest> ReadPendingRequest(Call& call) {
  const auto& words = call.arguments;
  PendingRequest request;
  size_t i = 3;
  if (IsWord(words[i], "idle")) {
    const std::optional<int64_t> idle_ms = ReadInteger(call, words[i + 1]);
    if (!idle_ms) return std::nullopt;
    request.idle_ms = *idle_ms;
    i += 2;
    if (words.size() < 8) {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  const std::optional<int64_t> count = ReadInteger(call, words[i + 2]);
  if (!count) return std::nullopt;
  request.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  const std::optional<StreamId> start = ReadIntervalStart(call, words[i]);
  const std::optional<StreamId> end = start ? ReadIntervalEnd(call, words[i + 1]) : std::nullopt;
  if (!end) return std::nullopt;
  request.start = *start;
  request.end = *end;
  if (i + 3 < words.size()) request.consumer = words[i + 3];
  return request;
}

absl::Status AnswerSummary(Call& call, StreamGroup& group) {
  const uint64_t pending = group.state().pending;
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(pending));
  if (pending == 0) {
    call.reply.Null();
    call.reply.Null();
    call.reply.NullArray();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<PendingEntry> first, group.ReadPending({.count = 1}));
  ASSIGN_OR_RETURN(const std::vector<PendingEntry> last,
                   group.ReadPending({.count = 1, .is_reverse = true}));
  for (const std::vector<PendingEntry>& entries : {first, last}) {
    ReplyId(call.reply, entries.empty() ? StreamId() : entries[0].id);
  }
  OpenArray consumers(call, call.reply);
  RETURN_IF_ERROR(group.VisitConsumers([&](std::string_view name, const ConsumerState& consumer) {
    if (consumer.pending == 0) return true;
    resp::Writer& writer = consumers.Next();
    writer.Array(2);
    writer.Bulk(name);
    writer.BulkInteger(static_cast<int64_t>(consumer.pending));
    return consumers.has_room();
  }));
  return consumers.Finish();
}

absl::Status AnswerPending(Call& call, StreamGroup& group, const PendingRequest& request) {
  // Entries that were delivered lately are skipped, so the number to read is unknown.
  constexpr uint64_t kEntriesPerStep = 1000;
  const auto now_ms = static_cast<int64_t>(call.keyspace.now_ms());
  types::PendingRange range{.start = request.start, .end = request.end};
  if (request.consumer) {
    ASSIGN_OR_RETURN(range.consumer, group.FindConsumer(*request.consumer));
  }
  OpenArray answer(call, call.reply);
  bool is_done = request.consumer && range.consumer == nullptr;
  while (!is_done && answer.size() < request.count) {
    range.count = std::min(request.count - answer.size(), kEntriesPerStep);
    ASSIGN_OR_RETURN(const std::vector<PendingEntry> entries, group.ReadPending(range));
    for (const PendingEntry& entry : entries) {
      const int64_t idle_ms = now_ms - static_cast<int64_t>(entry.delivered_ms);
      if (request.idle_ms != 0 && idle_ms < request.idle_ms) continue;
      resp::Writer& writer = answer.Next();
      writer.Array(4);
      ReplyId(writer, entry.id);
      writer.Bulk(entry.consumer);
      writer.Integer(std::max<int64_t>(idle_ms, 0));
      writer.Integer(static_cast<int64_t>(entry.deliveries));
    }
    const std::optional<StreamId> next =
        entries.size() < range.count ? std::nullopt : types::After(entries.back().id);
    is_done = !next || !answer.has_room();
    if (next) range.start = *next;
  }
  return answer.Finish();
}

}  // namespace

absl::Status XPending(Call& call) {
  const auto& words = call.arguments;
  const bool is_summary = words.size() == 3;
  if (!is_summary && (words.size() < 6 || words.size() > 9)) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  std::optional<PendingRequest> request;
  if (!is_summary) {
    request = ReadPendingRequest(call);
    if (!request) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, words[1]));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, words[2]));
  if (!group) {
    call.reply.Error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'",
                                 Printed(words[1]), Printed(words[2])));
    return absl::OkStatus();
  }
  return is_summary ? AnswerSummary(call, *group) : AnswerPending(call, *group, *request);
}

}  // namespace nokv::command
