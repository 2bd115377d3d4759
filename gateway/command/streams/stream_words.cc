// Functions that several stream commands use: they parse IDs, find keys and write replies.
#include "gateway/command/streams/stream_commands.h"
#include "gateway/resp/integer.h"

#include <cerrno>
#include <cstdlib>

namespace nokv::command {
namespace {

using types::StreamId;

constexpr size_t kIdBytesMax = 127;
constexpr std::string_view kInvalidId =
    "ERR Invalid stream ID specified as stream command argument";

// Accepts what Redis accepts, which uses strtoull() for texts like "007" or "+7".
std::optional<uint64_t> ParseNumber(const std::string& text) {
  if (const std::optional<int64_t> value = resp::ParseInteger(text)) {
    return *value < 0 ? std::nullopt : std::optional(static_cast<uint64_t>(*value));
  }
  errno = 0;
  char* end = nullptr;
  const uint64_t value = std::strtoull(text.c_str(), &end, 10);
  return errno == 0 && !text.empty() && *end == '\0' ? std::optional(value) : std::nullopt;
}

struct Bound {
  StreamId id;
  bool is_excluded = false;
};

std::optional<Bound> ReadBound(Call& call, std::string_view text, uint64_t missing) {
  const bool is_excluded = text.size() > 1 && text[0] == '(';
  if (is_excluded) text.remove_prefix(1);
  if (!is_excluded && text == "-") return Bound{.id = types::kFirstStreamId};
  if (!is_excluded && text == "+") return Bound{.id = types::kLastStreamId};
  const std::optional<StreamId> id = ParseStreamId(text, missing);
  if (id) return Bound{.id = *id, .is_excluded = is_excluded};
  call.reply.Error(kInvalidId);
  return std::nullopt;
}

}  // namespace

std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t missing) {
  if (text.size() > kIdBytesMax) return std::nullopt;
  text = Printed(text);
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = ParseNumber(std::string(text.substr(0, dash)));
  if (!ms) return std::nullopt;
  if (dash == std::string_view::npos) return StreamId{.ms = *ms, .number = missing};
  const std::optional<uint64_t> number = ParseNumber(std::string(text.substr(dash + 1)));
  return number ? std::optional(StreamId{.ms = *ms, .number = *number}) : std::nullopt;
}

std::optional<StreamId> ReadStreamId(Call& call, std::string_view text) {
  const std::optional<StreamId> id = ParseStreamId(text);
  if (!id) call.reply.Error(kInvalidId);
  return id;
}

std::optional<StreamId> ReadIntervalStart(Call& call, std::string_view text) {
  const std::optional<Bound> bound = ReadBound(call, text, 0);
  if (!bound || !bound->is_excluded) return bound ? std::optional(bound->id) : std::nullopt;
  const std::optional<StreamId> id = types::After(bound->id);
  if (!id) call.reply.Error("ERR invalid start ID for the interval");
  return id;
}

std::optional<StreamId> ReadIntervalEnd(Call& call, std::string_view text) {
  const std::optional<Bound> bound = ReadBound(call, text, UINT64_MAX);
  if (!bound || !bound->is_excluded) return bound ? std::optional(bound->id) : std::nullopt;
  const std::optional<StreamId> id = types::Before(bound->id);
  if (!id) call.reply.Error("ERR invalid end ID for the interval");
  return id;
}

absl::StatusOr<std::optional<types::Stream>> FindStream(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindObject(call, key, backend::ObjectType::kStream));
  if (found.has_other_type) return std::nullopt;
  ASSIGN_OR_RETURN(types::Stream stream,
                   types::Stream::Open(call.keyspace, call.database, key, found.object));
  return std::optional(std::move(stream));
}

void ReplyId(resp::Writer& reply, const StreamId& id) { reply.Bulk(types::ToText(id)); }

void ReplyEntry(resp::Writer& reply, const types::StreamEntry& entry) {
  reply.Array(2);
  ReplyId(reply, entry.id);
  reply.Array(entry.words.size());
  for (const std::string_view word : entry.words) reply.Bulk(word);
}

absl::StatusOr<types::ConsumerState*> UseConsumer(Call& call, std::string_view key,
                                                  types::StreamGroup& group,
                                                  std::string_view name) {
  ASSIGN_OR_RETURN(types::ConsumerState * consumer, group.FindConsumer(name));
  if (consumer == nullptr) {
    consumer = &group.AddConsumer(name, call.keyspace.now_ms());
    call.stream_events.push_back({.name = "xgroup-createconsumer", .key = key});
  }
  consumer->seen_ms = call.keyspace.now_ms();
  return consumer;
}

absl::Status OpenArray::Finish() {
  reply_.Array(size_);
  return Append();
}

absl::Status OpenArray::FinishMap() {
  reply_.Map(size_);
  return Append();
}

absl::Status OpenArray::Append() {
  if (!has_room()) {
    return ResourceExhaustedError("the reply has more than {} bytes; read the entries in parts",
                                  bytes_max_);
  }
  reply_.Append(bytes_);
  return absl::OkStatus();
}

}  // namespace nokv::command
