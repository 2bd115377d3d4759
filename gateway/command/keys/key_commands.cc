// Commands for keys of any type: DEL, UNLINK, EXISTS, TOUCH, TYPE, RENAME, RENAMENX, COPY, MOVE.
#include "gateway/backend/object_encoding.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/objects.h"
#include "gateway/types/payload.h"

namespace nokv::command {
namespace {

constexpr std::string_view kSameObject = "ERR source and destination objects are the same";

absl::Status RenameKey(Call& call, bool replaces) {
  const std::string_view from = call.arguments[1];
  const std::string_view to = call.arguments[2];
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, from));
  if (object == nullptr) {
    call.reply.Error("ERR no such key");
    return absl::OkStatus();
  }
  bool is_free = replaces;
  if (!replaces) {
    ASSIGN_OR_RETURN(const backend::Object* other, call.keyspace.Find(call.database, to));
    is_free = other == nullptr;
  }
  if (is_free && from != to) {
    if (!CheckKeyFits(call, to)) return absl::OkStatus();
    const backend::Object moved = *object;
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, from).status());
    RETURN_IF_ERROR(call.keyspace.Put(call.database, to, moved));
  }
  replaces ? call.reply.Ok() : call.reply.Integer(is_free ? 1 : 0);
  return absl::OkStatus();
}

struct CopyOptions {
  int database = 0;
  bool replaces = false;
};

// Returns nullopt if it has replied with an error.
std::optional<CopyOptions> ReadCopyOptions(Call& call) {
  CopyOptions options{.database = call.database};
  const auto& arguments = call.arguments;
  for (size_t i = 3; i < arguments.size(); ++i) {
    if (IsWord(arguments[i], "replace")) {
      options.replaces = true;
    } else if (IsWord(arguments[i], "db") && i + 1 < arguments.size()) {
      const std::optional<int> database = ReadDatabase(call, arguments[++i]);
      if (!database) return std::nullopt;
      options.database = *database;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return options;
}

}  // namespace

absl::Status Del(Call& call) {
  int64_t removed = 0;
  for (const std::string_view key : call.arguments.subspan(1)) {
    ASSIGN_OR_RETURN(const bool was_there, call.keyspace.Remove(call.database, key));
    if (was_there) ++removed;
  }
  call.reply.Integer(removed);
  return absl::OkStatus();
}

absl::Status Exists(Call& call) {
  int64_t count = 0;
  for (const std::string_view key : call.arguments.subspan(1)) {
    ASSIGN_OR_RETURN(const backend::Object* object, LookUp(call, key));
    if (object != nullptr) ++count;
  }
  call.reply.Integer(count);
  return absl::OkStatus();
}

absl::Status Type(Call& call) {
  ASSIGN_OR_RETURN(const backend::Object* object, LookUp(call, call.arguments[1]));
  call.reply.Simple(object == nullptr ? "none" : backend::TypeName(object->type));
  return absl::OkStatus();
}

absl::Status Rename(Call& call) { return RenameKey(call, true); }

absl::Status RenameNx(Call& call) { return RenameKey(call, false); }

absl::Status Copy(Call& call) {
  const std::optional<CopyOptions> options = ReadCopyOptions(call);
  if (!options) return absl::OkStatus();
  const std::string_view from = call.arguments[1];
  const std::string_view to = call.arguments[2];
  if (options->database == call.database && from == to) {
    call.reply.Error(kSameObject);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, from));
  bool copies = object != nullptr;
  if (copies && !options->replaces) {
    ASSIGN_OR_RETURN(const backend::Object* other, call.keyspace.Find(options->database, to));
    copies = other == nullptr;
  }
  if (copies) {
    ASSIGN_OR_RETURN(const backend::Object copy,
                     types::CopyObject(call.keyspace, *object, options->database, to));
    RETURN_IF_ERROR(call.keyspace.Put(options->database, to, copy));
  }
  call.reply.Integer(copies ? 1 : 0);
  return absl::OkStatus();
}

absl::Status Move(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::optional<int> database = ReadDatabase(call, call.arguments[2]);
  if (!database) return absl::OkStatus();
  if (*database == call.database) {
    call.reply.Error(kSameObject);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
  bool moves = object != nullptr;
  if (moves) {
    ASSIGN_OR_RETURN(const backend::Object* other, call.keyspace.Find(*database, key));
    moves = other == nullptr;
  }
  if (moves) {
    // The records of a large object have the database in their keys, so they must be copied.
    ASSIGN_OR_RETURN(const backend::Object moved,
                     types::CopyObject(call.keyspace, *object, *database, key));
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, key).status());
    RETURN_IF_ERROR(call.keyspace.Put(*database, key, moved));
  }
  call.reply.Integer(moves ? 1 : 0);
  return absl::OkStatus();
}

}  // namespace nokv::command
