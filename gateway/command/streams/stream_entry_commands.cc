// Commands that add, read and remove the entries of one stream.
#include "gateway/command/arguments.h"
#include "gateway/command/host.h"
#include "gateway/command/streams/stream_commands.h"
#include "gateway/command/strings.h"

#include <algorithm>

namespace nokv::command {
namespace {

using types::Stream;
using types::StreamId;
using types::TrimRule;

constexpr uint64_t kStreamEntryBytesMax = 1 << 30;  // As in Redis, for all words of an entry.

// The options of XADD and XTRIM.
struct EntryOptions {
  size_t id_place = 0;  // The index of the ID among the words of XADD.
  std::optional<StreamId> id = {};
  bool has_number = true;  // False for an ID like 5-*.
  bool makes_stream = true;
  std::optional<TrimRule> trim = {};
  std::optional<int64_t> limit = {};
};

// Reads [=|~] threshold after MAXLEN or MINID. `place` is that of the option, and becomes that of
// the threshold. Returns false after an error reply.
bool ReadTrimRule(Call& call, bool is_size, size_t* place, EntryOptions* options) {
  const auto& words = call.arguments;
  if (options->trim) {
    call.reply.Error(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    return false;
  }
  TrimRule& rule = options->trim.emplace();
  const std::string_view next = words[++*place];
  if (*place + 1 < words.size() && (next == "~" || next == "=")) {
    rule.keeps_nodes = next == "~";
    ++*place;
  }
  if (!is_size) {
    const std::optional<StreamId> id = ReadStreamId(call, words[*place]);
    if (id) rule.start = *id;
    return id.has_value();
  }
  const std::optional<int64_t> size = ReadInteger(call, words[*place]);
  if (!size) return false;
  if (*size < 0) {
    call.reply.Error("ERR The MAXLEN argument must be >= 0.");
    return false;
  }
  rule.size_max = static_cast<uint64_t>(*size);
  return true;
}

// Reads the ID of XADD, which can be like 5-*. Returns false after an error reply.
bool ReadNewId(Call& call, std::string_view text, EntryOptions* options) {
  constexpr std::string_view kAnyNumber = "-*";
  options->has_number = !text.ends_with(kAnyNumber);
  if (!options->has_number) text.remove_suffix(kAnyNumber.size());
  const bool is_plain = options->has_number || text.find('-') == std::string_view::npos;
  options->id = ReadStreamId(call, is_plain ? text : "x");
  return options->id.has_value();
}

// Checks that the options of XADD or XTRIM don't contradict each other. Returns false after an
// error reply. Otherwise sets how many entries a trim with `~` may remove.
bool CheckLimit(Call& call, bool is_add, EntryOptions* options) {
  std::string_view error;
  if (options->limit.value_or(0) != 0 && !options->trim) {
    error = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
  } else if (!is_add && !options->trim) {
    error = "ERR syntax error, XTRIM must be called with a trimming strategy";
  } else if (options->limit && (!options->trim || !options->trim->keeps_nodes)) {
    error = "ERR syntax error, LIMIT cannot be used without the special ~ option";
  }
  if (!error.empty()) {
    call.reply.Error(error);
    return false;
  }
  if (!options->trim || !options->trim->keeps_nodes) return true;
  constexpr uint64_t kLimitMax = 1'000'000;
  const uint64_t entries = call.host.config.node_limits.entries;
  const uint64_t usual = entries == 0 ? 10'000 : 100 * std::min(entries, kLimitMax / 100);
  options->trim->limit = options->limit ? static_cast<uint64_t>(*options->limit) : usual;
  return true;
}

// Returns nothing after an error reply.
std::optional<EntryOptions> ReadEntryOptions(Call& call, bool is_add) {
  EntryOptions options;
  const auto& words = call.arguments;
  size_t i = 2;
  for (; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (is_add && words[i] == "*") break;
    if (has_value && (IsWord(words[i], "maxlen") || IsWord(words[i], "minid"))) {
      if (!ReadTrimRule(call, IsWord(words[i], "maxlen"), &i, &options)) return std::nullopt;
    } else if (has_value && IsWord(words[i], "limit")) {
      options.limit = ReadInteger(call, words[++i]);
      if (!options.limit) return std::nullopt;
      if (*options.limit < 0) {
        call.reply.Error("ERR The LIMIT argument must be >= 0.");
        return std::nullopt;
      }
    } else if (is_add && IsWord(words[i], "nomkstream")) {
      options.makes_stream = false;
    } else if (is_add) {
      if (!ReadNewId(call, words[i], &options)) return std::nullopt;
      break;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  options.id_place = i;
  return CheckLimit(call, is_add, &options) ? std::optional(options) : std::nullopt;
}

// Returns the ID of the next entry, or nullopt if it would not be higher than `last_id`.
std::optional<StreamId> NextId(const Call& call, const EntryOptions& options,
                               const StreamId& last_id) {
  if (!options.id) {
    const uint64_t now_ms = call.keyspace.now_ms();
    return now_ms > last_id.ms ? StreamId{.ms = now_ms} : types::After(last_id);
  }
  if (options.has_number) return *options.id > last_id ? options.id : std::nullopt;
  if (options.id->ms != last_id.ms) return *options.id > last_id ? options.id : std::nullopt;
  const std::optional<StreamId> next = types::After(last_id);
  return next && next->ms == last_id.ms ? next : std::nullopt;
}

absl::Status AnswerRange(Call& call, std::string_view start_text, std::string_view end_text,
                         bool is_reverse) {
  const auto& words = call.arguments;
  const std::optional<StreamId> start = ReadIntervalStart(call, start_text);
  if (!start) return absl::OkStatus();
  const std::optional<StreamId> end = ReadIntervalEnd(call, end_text);
  if (!end) return absl::OkStatus();
  types::EntryRange range{.start = *start, .end = *end, .is_reverse = is_reverse};
  for (size_t i = 4; i < words.size(); i += 2) {
    if (!IsWord(words[i], "count") || i + 1 == words.size()) {
      call.reply.Error(kSyntaxError);
      return absl::OkStatus();
    }
    const std::optional<int64_t> count = ReadInteger(call, words[i + 1]);
    if (!count) return absl::OkStatus();
    range.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  }
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, words[1]));
  if (!stream) return absl::OkStatus();
  if (!stream->is_new() && range.count == 0) {
    call.reply.NullArray();
    return absl::OkStatus();
  }
  OpenArray entries(call, call.reply);
  RETURN_IF_ERROR(stream->Visit(range, [&](const types::StreamEntry& entry) {
    ReplyEntry(entries.Next(), entry);
    return entries.has_room();
  }));
  return entries.Finish();
}

}  // namespace

absl::Status XAdd(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::optional<EntryOptions> options = ReadEntryOptions(call, true);
  if (!options) return absl::OkStatus();
  const auto words = call.arguments.subspan(std::min(options->id_place + 1, call.arguments.size()));
  if (words.size() < 2 || words.size() % 2 != 0) {
    call.reply.Error("ERR wrong number of arguments for 'xadd' command");
    return absl::OkStatus();
  }
  if (options->id && options->has_number && *options->id == StreamId()) {
    call.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  if (stream->is_new() && !options->makes_stream) {
    call.reply.Null();
    return absl::OkStatus();
  }
  if (stream->state().last_id == types::kLastStreamId) {
    call.reply.Error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return absl::OkStatus();
  }
  const std::optional<StreamId> id = NextId(call, *options, stream->state().last_id);
  if (!id) {
    call.reply.Error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
    return absl::OkStatus();
  }
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  if (bytes > kStreamEntryBytesMax) {
    call.reply.Error("ERR Elements are too large to be stored");
    return absl::OkStatus();
  }
  if (!CheckFitsKeyspace(call, bytes)) return absl::OkStatus();
  RETURN_IF_ERROR(stream->Add(*id, words, call.host.config.node_limits));
  call.stream_events.push_back({.name = "xadd", .key = key});
  if (options->trim) {
    ASSIGN_OR_RETURN(const uint64_t removed, stream->Trim(*options->trim));
    if (removed > 0) call.stream_events.push_back({.name = "xtrim", .key = key});
  }
  RETURN_IF_ERROR(stream->Store());
  ReplyId(call.reply, *id);
  return absl::OkStatus();
}

absl::Status XDel(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  uint64_t removed = 0;
  if (!stream->is_new()) {
    std::vector<StreamId> ids;
    for (const std::string_view word : call.arguments.subspan(2)) {
      const std::optional<StreamId> id = ReadStreamId(call, word);
      if (!id) return absl::OkStatus();
      ids.push_back(*id);
    }
    ASSIGN_OR_RETURN(removed, stream->Remove(ids));
  }
  if (removed > 0) {
    call.stream_events.push_back({.name = "xdel", .key = key});
    RETURN_IF_ERROR(stream->Store());
  }
  call.reply.Integer(static_cast<int64_t>(removed));
  return absl::OkStatus();
}

absl::Status XLen(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Stream> stream, FindStream(call, call.arguments[1]));
  if (stream) call.reply.Integer(static_cast<int64_t>(stream->state().size));
  return absl::OkStatus();
}

absl::Status XRange(Call& call) {
  return AnswerRange(call, call.arguments[2], call.arguments[3], false);
}

absl::Status XRevRange(Call& call) {
  return AnswerRange(call, call.arguments[3], call.arguments[2], true);
}

absl::Status XTrim(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::optional<EntryOptions> options = ReadEntryOptions(call, false);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t removed, stream->Trim(*options->trim));
  if (removed > 0) {
    call.stream_events.push_back({.name = "xtrim", .key = key});
    RETURN_IF_ERROR(stream->Store());
  }
  call.reply.Integer(static_cast<int64_t>(removed));
  return absl::OkStatus();
}

namespace {

struct IdChange {
  StreamId last_id;
  std::optional<int64_t> entries_added = {};
  StreamId max_deleted_id = {};
};

// Returns nothing after an error reply.
std::optional<IdChange> ReadIdChange(Call& call) {
  const auto& words = call.arguments;
  const std::optional<StreamId> last_id = ReadStreamId(call, words[2]);
  if (!last_id) return std::nullopt;
  IdChange change{.last_id = *last_id};
  for (size_t i = 3; i < words.size(); i += 2) {
    const bool has_value = i + 1 < words.size();
    if (has_value && IsWord(words[i], "entriesadded")) {
      change.entries_added = ReadInteger(call, words[i + 1]);
      if (!change.entries_added) return std::nullopt;
      if (*change.entries_added >= 0) continue;
      call.reply.Error("ERR entries_added must be positive");
      return std::nullopt;
    }
    if (!has_value || !IsWord(words[i], "maxdeletedid")) {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
    const std::optional<StreamId> id = ReadStreamId(call, words[i + 1]);
    if (!id) return std::nullopt;
    change.max_deleted_id = *id;
    if (*id <= change.last_id) continue;
    call.reply.Error(
        "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    return std::nullopt;
  }
  return change;
}

}  // namespace

absl::Status XSetId(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::optional<IdChange> change = ReadIdChange(call);
  if (!change) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, key));
  if (!stream) return absl::OkStatus();
  if (stream->is_new()) {
    call.reply.Error("ERR no such key");
    return absl::OkStatus();
  }
  types::StreamState& state = stream->mutable_state();
  if (state.size > 0) {
    StreamId top;
    RETURN_IF_ERROR(
        stream->Visit({.is_reverse = true, .count = 1}, [&](const types::StreamEntry& entry) {
          top = entry.id;
          return false;
        }));
    if (change->last_id < top) {
      call.reply.Error("ERR The ID specified in XSETID is smaller than the target stream top item");
      return absl::OkStatus();
    }
    if (change->entries_added && state.size > static_cast<uint64_t>(*change->entries_added)) {
      call.reply.Error(
          "ERR The entries_added specified in XSETID is smaller than the target stream length");
      return absl::OkStatus();
    }
  }
  RETURN_IF_ERROR(stream->SetLastId(change->last_id));
  if (change->entries_added) state.entries_added = static_cast<uint64_t>(*change->entries_added);
  if (change->max_deleted_id != StreamId()) state.max_deleted_id = change->max_deleted_id;
  call.stream_events.push_back({.name = "xsetid", .key = key});
  RETURN_IF_ERROR(stream->StoreQuietly());
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
