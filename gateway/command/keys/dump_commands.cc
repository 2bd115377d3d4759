// DUMP and RESTORE. Redis and NoKV can read each other's dumps.
#include "gateway/command/keys/dump_commands.h"

#include "gateway/backend/object_encoding.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"
#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/listpack.h"
#include "gateway/rdb/stream_dump.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"

#include <string>
#include <vector>

namespace nokv::command {
namespace {

struct RestoreOptions {
  bool replaces = false;
  bool has_absolute_time = false;
  // IDLETIME and FREQ are checked as in Redis, but have no effect.
  std::optional<int64_t> idle_seconds = {};
  std::optional<int64_t> frequency = {};
};

// Returns nullopt if it has replied with an error.
std::optional<RestoreOptions> ReadRestoreOptions(Call& call) {
  RestoreOptions options;
  const auto& arguments = call.arguments;
  for (size_t i = 4; i < arguments.size(); ++i) {
    const bool has_value = i + 1 < arguments.size();
    if (IsWord(arguments[i], "replace")) {
      options.replaces = true;
    } else if (IsWord(arguments[i], "absttl")) {
      options.has_absolute_time = true;
    } else if (IsWord(arguments[i], "idletime") && has_value && !options.frequency) {
      options.idle_seconds = ReadInteger(call, arguments[++i]);
      if (!options.idle_seconds) return std::nullopt;
      if (*options.idle_seconds < 0) {
        call.reply.Error("ERR Invalid IDLETIME value, must be >= 0");
        return std::nullopt;
      }
    } else if (IsWord(arguments[i], "freq") && has_value && !options.idle_seconds) {
      options.frequency = ReadInteger(call, arguments[++i]);
      if (!options.frequency) return std::nullopt;
      if (*options.frequency < 0 || *options.frequency > 255) {
        call.reply.Error("ERR Invalid FREQ value, must be >= 0 and <= 255");
        return std::nullopt;
      }
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return options;
}

std::string_view TextOf(DumpError error) {
  switch (error) {
    case DumpError::kChecksum:
      return "ERR DUMP payload version or checksum are wrong";
    case DumpError::kFormat:
      return "ERR Bad data format";
    case DumpError::kOtherType:
      return "ERR NoKV: RESTORE doesn't support values of modules";
  }
  return "";
}

// Returns the expiry in Unix milliseconds; 0 for none. Returns nullopt if it has replied with an
// error.
std::optional<uint64_t> ReadTimeToLive(Call& call, const RestoreOptions& options) {
  const std::optional<int64_t> time_ms = ReadInteger(call, call.arguments[2]);
  if (!time_ms) return std::nullopt;
  if (*time_ms < 0) {
    call.reply.Error("ERR Invalid TTL value, must be >= 0");
    return std::nullopt;
  }
  if (*time_ms == 0 || options.has_absolute_time) return static_cast<uint64_t>(*time_ms);
  int64_t expiry_ms = 0;
  const auto now_ms = static_cast<int64_t>(call.keyspace.now_ms());
  // As in Redis, a time that overflows counts as already passed.
  if (__builtin_add_overflow(*time_ms, now_ms, &expiry_ms)) return 1;
  return static_cast<uint64_t>(expiry_ms);
}

absl::StatusOr<std::string> Finish(DumpWriter writer, size_t bytes_max) {
  if (writer.size_bytes() <= bytes_max) return std::move(writer).Finish();
  return ResourceExhaustedError("the dump has more than {} bytes", bytes_max);
}

// Encodes the hash in the format that Redis would use.
absl::StatusOr<std::string> DumpHash(const types::Hash& hash, size_t bytes_max) {
  DumpWriter writer(hash.is_hashtable() ? DumpType::kHash : DumpType::kHashListpack);
  ListpackWriter listpack;
  if (hash.is_hashtable()) writer.AddLength(hash.size());
  const auto add = [&](std::string_view name, std::string_view value) {
    if (!hash.is_hashtable()) {
      listpack.Add(name);
      listpack.Add(value);
      return true;
    }
    writer.AddString(name);
    writer.AddString(value);
    return writer.size_bytes() <= bytes_max;
  };
  RETURN_IF_ERROR(hash.VisitAll(add));
  if (!hash.is_hashtable()) writer.AddString(std::move(listpack).Finish());
  return Finish(std::move(writer), bytes_max);
}

// Encodes the set in the format that Redis 7.0 would use: an intset, or the members as strings.
absl::StatusOr<std::string> DumpSet(const types::Set& set, size_t bytes_max) {
  ASSIGN_OR_RETURN(const std::vector<std::string_view> members, set.ReadAll());
  if (!set.is_hashtable()) {
    DumpWriter writer(DumpType::kSetIntset);
    writer.AddString(MakeIntset(members));
    return std::move(writer).Finish();
  }
  DumpWriter writer(DumpType::kSet);
  writer.AddLength(members.size());
  for (const std::string_view member : members) writer.AddString(member);
  return Finish(std::move(writer), bytes_max);
}

// Encodes the sorted set in the format that Redis would use.
absl::StatusOr<std::string> DumpSortedSet(const types::SortedSet& set, size_t bytes_max) {
  ASSIGN_OR_RETURN(const std::vector<types::Scored> elements, set.Select({}));
  if (!set.is_skiplist()) {
    ListpackWriter listpack;
    for (const types::Scored& element : elements) {
      listpack.Add(element.member);
      listpack.Add(resp::DoubleToText(element.score));
    }
    DumpWriter writer(DumpType::kSortedSetListpack);
    writer.AddString(std::move(listpack).Finish());
    return Finish(std::move(writer), bytes_max);
  }
  DumpWriter writer(DumpType::kSortedSet);
  writer.AddLength(elements.size());
  for (const types::Scored& element : elements) {
    writer.AddString(element.member);
    writer.AddScore(element.score);
  }
  return Finish(std::move(writer), bytes_max);
}

// Encodes the list as listpacks, with the same maximum size as in Redis.
absl::StatusOr<std::string> DumpList(const types::List& list, size_t bytes_max) {
  constexpr size_t kListpackBytesMax = 8192;
  std::vector<std::string> listpacks;
  ListpackWriter writer;
  size_t bytes = 0;
  const auto add = [&](uint64_t index, std::string_view element) {
    if (index > 0 && writer.size_bytes() + element.size() > kListpackBytesMax) {
      bytes += listpacks.emplace_back(std::move(writer).Finish()).size();
      writer = ListpackWriter();
    }
    writer.Add(element);
    return bytes + writer.size_bytes() <= bytes_max;
  };
  RETURN_IF_ERROR(list.Visit({}, add));
  if (bytes + writer.size_bytes() > bytes_max) {
    return ResourceExhaustedError("the dump has more than {} bytes", bytes_max);
  }
  listpacks.push_back(std::move(writer).Finish());
  DumpWriter dump(DumpType::kListNodes);
  dump.AddLength(listpacks.size());
  for (const std::string& listpack : listpacks) {
    dump.AddByte(static_cast<uint8_t>(ListNodeForm::kListpack));
    dump.AddString(listpack);
  }
  return std::move(dump).Finish();
}

}  // namespace

absl::StatusOr<std::string> DumpObject(Call& call, std::string_view key,
                                       const backend::Object& object) {
  const size_t bytes_max = call.host.limits.read_string_bytes_max;  // A dump is a string.
  switch (object.type) {
    case backend::ObjectType::kString: {
      std::string buffer;
      ASSIGN_OR_RETURN(const std::string_view text, ReadString(call, &object, &buffer));
      return DumpString(text);
    }
    case backend::ObjectType::kList: {
      ASSIGN_OR_RETURN(const types::List list,
                       types::List::Open(call.keyspace, call.database, key, &object));
      return DumpList(list, bytes_max);
    }
    case backend::ObjectType::kSet:
      return DumpSet(types::Set(call.keyspace, call.database, key, &object), bytes_max);
    case backend::ObjectType::kSortedSet:
      return DumpSortedSet(types::SortedSet(call.keyspace, call.database, key, &object), bytes_max);
    case backend::ObjectType::kHash:
      return DumpHash(types::Hash(call.keyspace, call.database, key, &object), bytes_max);
    case backend::ObjectType::kStream: {
      ASSIGN_OR_RETURN(types::Stream stream,
                       types::Stream::Open(call.keyspace, call.database, key, &object));
      return DumpStream(stream);
    }
  }
  return InternalError("there are no dumps of {}", backend::TypeName(object.type));
}

namespace {

// Stores the value, which must not be a stream. The caller sets the expiry afterwards.
absl::Status StoreDumped(Call& call, std::string_view key, const DumpedValue& value) {
  std::vector<std::string_view> words;
  words.reserve(value.elements.size());
  for (const std::string& element : value.elements) words.push_back(call.keyspace.Keep(element));
  switch (value.type) {
    case backend::ObjectType::kString:
      return PutString(call, key, {.payload = words[0]});
    case backend::ObjectType::kList: {
      ASSIGN_OR_RETURN(types::List list,
                       types::List::Open(call.keyspace, call.database, key, nullptr));
      return list.Push(types::ListEnd::kBack, words);
    }
    case backend::ObjectType::kSet:
      return types::Set(call.keyspace, call.database, key, nullptr).Add(words).status();
    case backend::ObjectType::kSortedSet: {
      std::vector<types::ScoreChange> elements;
      for (size_t i = 0; i < words.size(); i += 2) {
        elements.push_back({.member = words[i], .after = types::DecodeScore(words[i + 1])});
      }
      return types::SortedSet(call.keyspace, call.database, key, nullptr).Change(elements);
    }
    case backend::ObjectType::kHash:
      return types::Hash(call.keyspace, call.database, key, nullptr).Set(words).status();
    case backend::ObjectType::kStream:
      break;  // StoreStream() stores streams.
  }
  return InternalError("{} are restored elsewhere", backend::TypeName(value.type));
}

// Stores a stream. The caller sets the expiry afterwards. Replies with an error and returns false
// if the stream is damaged.
absl::StatusOr<bool> StoreStream(Call& call, std::string_view key, const DumpedValue& value) {
  ASSIGN_OR_RETURN(types::Stream stream,
                   types::Stream::Open(call.keyspace, call.database, key, nullptr));
  ASSIGN_OR_RETURN(const bool is_valid, LoadStream(value.stream, value.is_old_stream, &stream));
  if (!is_valid) {
    call.reply.Error(TextOf(DumpError::kFormat));
    return false;
  }
  RETURN_IF_ERROR(stream.Store());
  return true;
}

// Replies with an error and returns false if an element is too large.
bool CheckElementsFit(Call& call, const DumpedValue& value) {
  for (size_t i = 0; i < value.elements.size(); ++i) {
    const bool is_name = HasNames(value.type) && i % WordsOfElement(value.type) == 0;
    if (is_name && !CheckMemberFits(call, value.elements[i])) return false;
    if (!CheckFitsKeyspace(call, value.elements[i].size())) return false;
  }
  return true;
}

}  // namespace

absl::Status Dump(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const backend::Object* object, LookUp(call, key));
  if (object == nullptr) {
    call.reply.Null();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string dump, DumpObject(call, key, *object));
  call.reply.Bulk(dump);
  return absl::OkStatus();
}

absl::Status Restore(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::optional<RestoreOptions> options = ReadRestoreOptions(call);
  if (!options) return absl::OkStatus();
  if (!options->replaces) {
    ASSIGN_OR_RETURN(const backend::Object* old, call.keyspace.Find(call.database, key));
    if (old != nullptr) {
      call.reply.Error("BUSYKEY Target key name already exists.");
      return absl::OkStatus();
    }
  }
  const std::optional<uint64_t> expiry_ms = ReadTimeToLive(call, *options);
  if (!expiry_ms) return absl::OkStatus();
  const std::variant<DumpedValue, DumpError> loaded = LoadDump(call.arguments[3]);
  if (const DumpError* error = std::get_if<DumpError>(&loaded)) {
    call.reply.Error(TextOf(*error));
    return absl::OkStatus();
  }
  const auto& value = std::get<DumpedValue>(loaded);
  if (!CheckElementsFit(call, value)) return absl::OkStatus();
  const bool has_expired = *expiry_ms != 0 && *expiry_ms <= call.keyspace.now_ms();
  if (has_expired) {
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, key).status());
  } else if (value.type == backend::ObjectType::kStream) {
    ASSIGN_OR_RETURN(const bool is_stored, StoreStream(call, key, value));
    if (!is_stored) return absl::OkStatus();
  } else {
    RETURN_IF_ERROR(StoreDumped(call, key, value));
  }
  if (*expiry_ms != 0 && !has_expired) {
    ASSIGN_OR_RETURN(const backend::Object* stored, call.keyspace.Find(call.database, key));
    backend::Object expiring = *stored;
    expiring.expiry_ms = *expiry_ms;
    RETURN_IF_ERROR(call.keyspace.Put(call.database, key, expiring));
  }
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
