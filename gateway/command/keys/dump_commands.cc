// DUMP and RESTORE. Redis and NoKV can read each other's dumps.
#include "gateway/command/keys/dump_commands.h"

#include "gateway/backend/object_encoding.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"
#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/dump_reader.h"
#include "gateway/rdb/listpack.h"
#include "gateway/rdb/stream_dump.h"
#include "gateway/rdb/value_writer.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

struct RestoreOptions {
  bool replaces = false;
  bool has_absolute_time = false;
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

backend::KeyUsage RestoredUsage(const RestoreOptions& options) {
  const int64_t idle_seconds = std::min<int64_t>(options.idle_seconds.value_or(0), INT32_MAX);
  return {.idle_ms = static_cast<uint64_t>(idle_seconds) * 1000,
          .frequency = static_cast<uint8_t>(options.frequency.value_or(backend::kNewKeyFrequency))};
}

constexpr std::string_view kBadDumpFormat = "ERR Bad data format";

// Replies with the error of the dump.
absl::Status RefuseDump(Call& call, const DumpReader& dump, size_t bytes_max) {
  switch (*dump.error()) {
    case DumpError::kChecksum:
      call.reply.Error("ERR DUMP payload version or checksum are wrong");
      break;
    case DumpError::kFormat:
      call.reply.Error(kBadDumpFormat);
      break;
    case DumpError::kUnsupported:
      call.reply.Error(fmt::format("ERR NoKV: RESTORE doesn't support {}", dump.unsupported()));
      break;
    case DumpError::kTooLarge:
      return ResourceExhaustedError(
          "the value needs more than {} bytes of memory; copy it with `nokv import`", bytes_max);
  }
  return absl::OkStatus();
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

// Encodes the list as listpacks, with the same maximum size as in Redis.
absl::StatusOr<std::string> DumpList(const types::List& list, size_t bytes_max) {
  constexpr size_t kListpackBytesMax = 8192;
  DumpWriter nodes;
  uint64_t node_count = 0;
  std::optional<ListpackWriter> listpack;
  const auto add_node = [&](ListNodeForm form, std::string_view bytes) {
    nodes.AddByte(static_cast<uint8_t>(form));
    nodes.AddString(bytes);
    ++node_count;
  };
  const auto end_listpack = [&] {
    if (listpack) add_node(ListNodeForm::kListpack, std::move(*listpack).Finish());
    listpack.reset();
  };
  RETURN_IF_ERROR(list.Visit({}, [&](uint64_t /*index*/, std::string_view element) {
    if (listpack && listpack->size_bytes() + element.size() > kListpackBytesMax) end_listpack();
    if (IsPortableInListpack(element)) {
      if (!listpack) listpack.emplace();
      listpack->Add(element);
    } else {
      add_node(ListNodeForm::kElement, element);  // It is long, so it has ended the listpack.
    }
    return nodes.size_bytes() <= bytes_max;
  }));
  end_listpack();
  if (nodes.size_bytes() > bytes_max) {
    return ResourceExhaustedError("the dump has more than {} bytes", bytes_max);
  }
  DumpWriter dump(DumpType::kListNodes);
  dump.AddLength(node_count);
  dump.AddBytes(nodes.bytes());
  return std::move(dump).Finish();
}

}  // namespace

absl::StatusOr<std::string> DumpObject(Call& call, std::string_view key,
                                       const backend::Object& object) {
  const size_t bytes_max = call.host.limits.read_string_bytes_max;  // A dump is a string.
  DumpOutput out(bytes_max);
  const auto finish = [&out](const absl::Status& written) -> absl::StatusOr<std::string> {
    RETURN_IF_ERROR(written);
    return std::move(out).Finish();
  };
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
      return finish(WriteSet(types::Set(call.keyspace, call.database, key, &object), out));
    case backend::ObjectType::kSortedSet:
      return finish(
          WriteSortedSet(types::SortedSet(call.keyspace, call.database, key, &object), out));
    case backend::ObjectType::kHash: {
      const types::Hash hash(call.keyspace, call.database, key, &object);
      const RdbDialect dialect = DialectNamed(call.host.config.rdb_dialect());
      RETURN_IF_ERROR(WriteHash(hash, dialect, out));
      return std::move(out).Finish(hash.has_expiring_fields() ? VersionForFieldExpiry(dialect)
                                                              : kRdbVersion);
    }
    case backend::ObjectType::kStream: {
      ASSIGN_OR_RETURN(types::Stream stream,
                       types::Stream::Open(call.keyspace, call.database, key, &object));
      return DumpStream(stream);
    }
  }
  return InternalError("there are no dumps of {}", backend::TypeName(object.type));
}

namespace {

// Replies with an error and returns false if an element is too large.
bool CheckElementsFit(Call& call, const ValuePart& value) {
  if (value.type == backend::ObjectType::kStream) return true;
  for (size_t i = 0; i < value.words.size(); ++i) {
    const bool is_name = HasNames(value.type) && i % WordsOfElement(value.type) == 0;
    if (is_name && !CheckMemberFits(call, value.words[i])) return false;
    if (value.words[i].size() > kStringBytesMax) {
      call.reply.Error(kBadDumpFormat);
      return false;
    }
    if (!CheckFitsKeyspace(call, value.words[i].size())) return false;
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
  // A small dump can unpack to a value that would take all memory.
  const size_t bytes_max = 2 * std::min(call.keyspace.kept_bytes_max(), SIZE_MAX / 2);
  const DumpReader dump(call.arguments[3], bytes_max);
  if (dump.error()) return RefuseDump(call, dump, bytes_max);
  if (!CheckElementsFit(call, dump.value())) return absl::OkStatus();
  if (*expiry_ms != 0 && *expiry_ms <= call.keyspace.now_ms()) {
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, key).status());
  } else {
    const PartTarget target{.database = call.database, .key = key, .expiry_ms = *expiry_ms};
    const absl::Status stored = StorePart(call.keyspace, target, dump.value());
    if (IsContradiction(stored)) {
      call.reply.Error(kBadDumpFormat);
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(stored);
    if (call.host.tracks_usage()) {
      call.host.size_limit->SetUsage(call.database, key, RestoredUsage(*options));
    }
  }
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
