// XREAD and XREADGROUP, which read the newest entries of several streams or wait for some.
#include "gateway/command/arguments.h"
#include "gateway/command/host.h"
#include "gateway/command/streams/stream_commands.h"

namespace nokv::command {
namespace {

using types::PendingEntry;
using types::Stream;
using types::StreamEntry;
using types::StreamGroup;
using types::StreamId;

struct StreamRequest {
  bool has_group = false;
  std::string_view group = {};
  std::string_view consumer = {};
  bool needs_acknowledgement = true;
  uint64_t count = UINT64_MAX;
  std::optional<uint64_t> timeout_ms = {};  // Set if the client waits; 0 for ever.
  size_t first_key = 0;
  size_t streams = 0;
};

// Where to read a stream. `is_new` asks for entries that no consumer of the group has got.
struct ReadPlace {
  StreamId after;
  bool is_new = false;
};

std::optional<uint64_t> ReadMillis(Call& call, std::string_view text) {
  const std::optional<int64_t> timeout_ms =
      ReadInteger(call, text, "ERR timeout is not an integer or out of range");
  if (!timeout_ms) return std::nullopt;
  if (*timeout_ms >= 0) return static_cast<uint64_t>(*timeout_ms);
  call.reply.Error("ERR timeout is negative");
  return std::nullopt;
}

// Reads the option at `place`, and moves `place` to its last word. Returns false after an error
// reply.
bool ReadOption(Call& call, bool is_for_group, size_t* place, StreamRequest* request) {
  const auto& words = call.arguments;
  const std::string_view option = words[*place];
  const size_t rest = words.size() - *place - 1;
  if (rest > 0 && IsWord(option, "block")) {
    if (call.is_scripted) {
      call.reply.Error(fmt::format("ERR {} command is not allowed with BLOCK option from scripts",
                                   Printed(words[0])));
      return false;
    }
    request->timeout_ms = ReadMillis(call, words[++*place]);
    return request->timeout_ms.has_value();
  }
  if (rest > 0 && IsWord(option, "count")) {
    const std::optional<int64_t> count = ReadInteger(call, words[++*place]);
    if (count) request->count = *count > 0 ? static_cast<uint64_t>(*count) : UINT64_MAX;
    return count.has_value();
  }
  const bool is_group = rest > 1 && IsWord(option, "group");
  if (!is_group && !IsWord(option, "noack")) {
    call.reply.Error(kSyntaxError);
    return false;
  }
  if (!is_for_group) {
    call.reply.Error(
        fmt::format("ERR The {} option is only supported by XREADGROUP. You called XREAD instead.",
                    is_group ? "GROUP" : "NOACK"));
    return false;
  }
  if (is_group) {
    request->has_group = true;
    request->group = words[++*place];
    request->consumer = words[++*place];
  } else {
    request->needs_acknowledgement = false;
  }
  return true;
}

// Returns nothing after an error reply.
std::optional<StreamRequest> ReadStreams(Call& call, bool is_for_group) {
  StreamRequest request;
  const auto& words = call.arguments;
  for (size_t i = 1; i < words.size() && request.first_key == 0; ++i) {
    if (i + 1 < words.size() && IsWord(words[i], "streams")) {
      request.first_key = i + 1;
    } else if (!ReadOption(call, is_for_group, &i, &request)) {
      return std::nullopt;
    }
  }
  const size_t rest = words.size() - request.first_key;
  request.streams = rest / 2;
  if (request.first_key == 0) {
    call.reply.Error(kSyntaxError);
  } else if (rest % 2 != 0) {
    call.reply.Error(
        "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
  } else if (is_for_group && !request.has_group) {
    call.reply.Error("ERR Missing GROUP option for XREADGROUP");
  } else if (!request.has_group || CheckMemberFits(call, request.consumer)) {
    return request;
  }
  return std::nullopt;
}

// Returns nothing after an error reply.
std::optional<ReadPlace> ReadPlaceOf(Call& call, const StreamRequest& request, const Stream& stream,
                                     std::string_view text) {
  if (Printed(text) == "$") {
    if (!request.has_group) return ReadPlace{.after = stream.state().last_id};
    call.reply.Error(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
        "of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID "
        "would just return an empty result set.");
    return std::nullopt;
  }
  if (Printed(text) == ">") {
    if (request.has_group) return ReadPlace{.after = types::kLastStreamId, .is_new = true};
    call.reply.Error(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
    return std::nullopt;
  }
  const std::optional<StreamId> id = ReadStreamId(call, text);
  if (!id) return std::nullopt;
  // In Redis, the highest ID means the same as >.
  return ReadPlace{.after = *id, .is_new = request.has_group && *id == types::kLastStreamId};
}

// Returns the place of the ID `+`: before the last entry, which need not have `last_id`.
absl::StatusOr<ReadPlace> PlaceOfLastEntry(Stream& stream) {
  ReadPlace place;
  RETURN_IF_ERROR(stream.Visit({.is_reverse = true, .count = 1}, [&](const StreamEntry& entry) {
    place.after = types::Before(entry.id).value_or(types::kFirstStreamId);
    return false;
  }));
  return place;
}

// Checks all streams and finds out where to read them. Empty after an error reply.
absl::StatusOr<std::vector<ReadPlace>> FindPlaces(Call& call, const StreamRequest& request) {
  std::vector<ReadPlace> places;
  for (size_t i = 0; i < request.streams; ++i) {
    const std::string_view key = call.arguments[request.first_key + i];
    ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
    if (!stream) return std::vector<ReadPlace>();
    if (request.has_group) {
      ASSIGN_OR_RETURN(const std::optional<StreamGroup> group,
                       StreamGroup::Find(*stream, request.group));
      if (!group) {
        call.reply.Error(fmt::format(
            "NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
            Printed(key), Printed(request.group)));
        return std::vector<ReadPlace>();
      }
    }
    const std::string_view text = call.arguments[request.first_key + request.streams + i];
    std::optional<ReadPlace> place;
    if (!request.has_group && Printed(text) == "+") {
      ASSIGN_OR_RETURN(place, PlaceOfLastEntry(*stream));
    } else {
      place = ReadPlaceOf(call, request, *stream, text);
    }
    if (!place) return std::vector<ReadPlace>();
    places.push_back(*place);
  }
  return places;
}

// Like FindPlaces(), but for a client that has waited. The streams may have changed since they were
// checked.
absl::StatusOr<std::vector<ReadPlace>> FindPlacesAgain(Call& call, const StreamRequest& request) {
  std::vector<ReadPlace> places;
  for (size_t i = 0; i < request.streams; ++i) {
    const std::string_view key = call.arguments[request.first_key + i];
    if (!request.has_group) {
      const std::string_view text = call.arguments[request.first_key + request.streams + i];
      places.push_back({.after = ParseStreamId(text).value_or(types::kLastStreamId)});
      continue;
    }
    places.push_back({.after = types::kLastStreamId, .is_new = true});
    ASSIGN_OR_RETURN(const backend::Object* const object, call.keyspace.Find(call.database, key));
    if (object == nullptr || object->type != backend::ObjectType::kStream) {
      call.reply.Error("UNBLOCKED the stream key no longer exists");
      return std::vector<ReadPlace>();
    }
    ASSIGN_OR_RETURN(Stream stream, Stream::Open(call.keyspace, call.database, key, object));
    ASSIGN_OR_RETURN(const std::optional<StreamGroup> group,
                     StreamGroup::Find(stream, request.group));
    if (!group) {
      call.reply.Error("NOGROUP the consumer group this client was blocked on no longer exists");
      return std::vector<ReadPlace>();
    }
  }
  return places;
}

// Writes the head of a stream's part of the reply.
resp::Writer& AddStream(OpenArray& reply, std::string_view key) {
  resp::Writer& writer = reply.Next();
  if (writer.protocol() == resp::Protocol::kResp2) writer.Array(2);
  writer.Bulk(key);
  return writer;
}

absl::Status ReadPlain(Call& call, const StreamRequest& request, std::string_view key,
                       const StreamId& after, OpenArray* reply) {
  const std::optional<StreamId> start = types::After(after);
  ASSIGN_OR_RETURN(const backend::Object* const object, call.keyspace.Find(call.database, key));
  const bool is_stream = object != nullptr && object->type == backend::ObjectType::kStream;
  if (!start || !is_stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call.keyspace, call.database, key, object));
  std::optional<OpenArray> entries;
  const types::EntryRange range{.start = *start, .count = request.count};
  RETURN_IF_ERROR(stream.Visit(range, [&](const StreamEntry& entry) {
    if (!entries) entries.emplace(call, AddStream(*reply, key));
    ReplyEntry(entries->Next(), entry);
    return entries->has_room();
  }));
  return entries ? entries->Finish() : absl::OkStatus();
}

// Notes that a consumer has got the next entry.
void NoteDelivery(const types::StreamState& stream, const StreamId& id, types::GroupState* group) {
  if (id <= group->last_id) return;
  if (group->entries_read && !types::HasGaps(stream, id)) {
    ++*group->entries_read;
  } else if (stream.entries_added > 0) {
    group->entries_read = types::CountAdded(stream, id);
  }
  group->last_id = id;
}

absl::Status ReadNew(Call& call, const StreamRequest& request, std::string_view key,
                     OpenArray* reply) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, request.group));
  const std::optional<StreamId> start = group ? types::After(group->state().last_id) : std::nullopt;
  if (!start) return absl::OkStatus();
  std::optional<OpenArray> entries;
  std::vector<StreamId> ids;
  const types::EntryRange range{.start = *start, .count = request.count};
  RETURN_IF_ERROR(stream->Visit(range, [&](const StreamEntry& entry) {
    if (!entries) entries.emplace(call, AddStream(*reply, key));
    ReplyEntry(entries->Next(), entry);
    ids.push_back(entry.id);
    return entries->has_room();
  }));
  if (!entries) return absl::OkStatus();
  RETURN_IF_ERROR(entries->Finish());
  RETURN_IF_ERROR(UseConsumer(call, key, *group, request.consumer).status());
  for (const StreamId& id : ids) NoteDelivery(stream->state(), id, &group->mutable_state());
  // If there are more entries, the next client that waits in this group gets them.
  call.elements_left = group->state().last_id < stream->state().last_id ? 1 : 0;
  if (request.needs_acknowledgement) {
    RETURN_IF_ERROR(group->LoadPending(ids));
    PendingEntry entry{.id = {},
                       .consumer = std::string(request.consumer),
                       .delivered_ms = call.keyspace.now_ms(),
                       .deliveries = 1};
    for (const StreamId& id : ids) {
      // After XGROUP SETID, an entry can be pending already.
      ASSIGN_OR_RETURN(const std::optional<PendingEntry> before, group->FindPending(id));
      entry.id = id;
      RETURN_IF_ERROR(group->Assign(before, entry));
    }
  }
  RETURN_IF_ERROR(group->Store());
  return stream->StoreQuietly();
}

// Replies with the pending entries of the consumer.
absl::Status ReadHistory(Call& call, const StreamRequest& request, std::string_view key,
                         const StreamId& after, OpenArray* reply) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, request.group));
  if (!group) return absl::OkStatus();
  ASSIGN_OR_RETURN(const types::ConsumerState* const consumer,
                   UseConsumer(call, key, *group, request.consumer));
  const StreamId start = types::After(after).value_or(types::kFirstStreamId);
  ASSIGN_OR_RETURN(
      std::vector<PendingEntry> pending,
      group->ReadPending({.start = start, .count = request.count, .consumer = consumer}));
  std::vector<StreamId> ids;
  for (const PendingEntry& entry : pending) ids.push_back(entry.id);
  ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries, stream->Read(ids));
  OpenArray answer(call, AddStream(*reply, key));
  for (size_t i = 0; i < entries.size() && answer.has_room(); ++i) {
    if (!entries[i].words.empty()) {
      ReplyEntry(answer.Next(), entries[i]);
      const PendingEntry before = pending[i];
      pending[i].delivered_ms = call.keyspace.now_ms();
      ++pending[i].deliveries;
      RETURN_IF_ERROR(group->Assign(before, pending[i]));
      continue;
    }
    resp::Writer& writer = answer.Next();  // The entry was deleted.
    writer.Array(2);
    ReplyId(writer, ids[i]);
    writer.NullArray();
  }
  RETURN_IF_ERROR(answer.Finish());
  RETURN_IF_ERROR(group->Store());
  return stream->StoreQuietly();
}

// Lets the client wait for new entries, after which the command runs again. Each `$` and `+` in it
// is replaced by the ID that it means now, so that the command finds the entries that were added
// meanwhile.
void WaitForEntries(Call& call, const StreamRequest& request,
                    const std::vector<ReadPlace>& places) {
  call.wait = KeyWait{.type = backend::ObjectType::kStream,
                      .timeout_ms = *request.timeout_ms,
                      .keys = call.arguments.subspan(request.first_key, request.streams)};
  if (request.has_group) call.wait->group = request.group;
  for (size_t i = 0; i < request.streams; ++i) {
    const size_t place = request.first_key + request.streams + i;
    const std::string_view text = Printed(call.arguments[place]);
    if (text != "$" && text != "+") continue;
    call.wait->new_words.emplace_back(place, types::ToText(places[i].after));
  }
}

}  // namespace

absl::Status XRead(Call& call) {
  const bool is_for_group = call.command->name == "xreadgroup";
  const std::optional<StreamRequest> request = ReadStreams(call, is_for_group);
  if (!request) return absl::OkStatus();
  const bool has_waited = call.has_waited && !call.is_executed;
  const WaitEnd end =
      has_waited ? call.host.clients.waiters.EndOf(call.session.id) : WaitEnd::kNone;
  if (end == WaitEnd::kError) {
    call.reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
    return absl::OkStatus();
  }
  if (end == WaitEnd::kTimeout) {
    call.reply.NullArray();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<ReadPlace> places,
                   has_waited ? FindPlacesAgain(call, *request) : FindPlaces(call, *request));
  if (places.empty()) return absl::OkStatus();
  OpenArray streams(call, call.reply);
  for (size_t i = 0; i < places.size() && streams.has_room(); ++i) {
    // As in Redis, a client that has waited gets the entries of one stream.
    if (has_waited && streams.size() > 0) break;
    const std::string_view key = call.arguments[request->first_key + i];
    if (places[i].is_new) {
      RETURN_IF_ERROR(ReadNew(call, *request, key, &streams));
    } else if (request->has_group) {
      RETURN_IF_ERROR(ReadHistory(call, *request, key, places[i].after, &streams));
    } else {
      RETURN_IF_ERROR(ReadPlain(call, *request, key, places[i].after, &streams));
    }
  }
  if (streams.size() > 0) {
    const bool is_map = call.reply.protocol() == resp::Protocol::kResp3;
    return is_map ? streams.FinishMap() : streams.Finish();
  }
  if (request->timeout_ms && !call.is_executed) {
    WaitForEntries(call, *request, places);
  } else {
    call.reply.NullArray();
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
