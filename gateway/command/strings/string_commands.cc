// GET, MGET, MSET, MSETNX, and commands for parts of strings: APPEND, STRLEN, GETRANGE, SUBSTR and
// SETRANGE.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/memory_budget.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"

#include <cstdint>
#include <optional>

namespace nokv::command {
namespace {

using backend::Object;
using backend::ObjectType;

// Returns false if a key has no value. Then it has replied with an error.
bool HasPairs(Call& call) {
  if (call.arguments.size() % 2 != 0) return true;
  call.reply.Error(
      fmt::format("ERR wrong number of arguments for '{}' command", call.command->name));
  return false;
}

absl::Status PutPairs(Call& call) {
  const auto& arguments = call.arguments;
  for (size_t i = 1; i < arguments.size(); i += 2) {
    RETURN_IF_ERROR(PutString(call, arguments[i], {.payload = arguments[i + 1]}));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Get(Call& call) {
  ASSIGN_OR_RETURN(const Object* object, call.keyspace.Find(call.database, call.arguments[1]));
  CountLookup(call, object);
  if (object == nullptr) {
    call.reply.Null();
  } else if (object->type != ObjectType::kString) {
    call.reply.Error(kWrongType);
  } else {
    return AnswerString(call, *object);
  }
  return absl::OkStatus();
}

absl::Status MGet(Call& call) {
  const size_t reply_start = call.reply.output_bytes();
  const MemoryBudget budget(call, "the replies of MGET");
  call.reply.Array(call.arguments.size() - 1);
  for (const std::string_view key : call.arguments.subspan(1)) {
    ASSIGN_OR_RETURN(const Object* object, call.keyspace.Find(call.database, key));
    CountLookup(call, object);
    if (object == nullptr || object->type != ObjectType::kString) {
      call.reply.Null();
    } else {
      RETURN_IF_ERROR(AnswerString(call, *object));
      RETURN_IF_ERROR(budget.Check(call.reply.output_bytes() - reply_start));
    }
  }
  return absl::OkStatus();
}

absl::Status MSet(Call& call) {
  if (!HasPairs(call)) return absl::OkStatus();
  RETURN_IF_ERROR(PutPairs(call));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status MSetNx(Call& call) {
  if (!HasPairs(call)) return absl::OkStatus();
  for (size_t i = 1; i < call.arguments.size(); i += 2) {
    ASSIGN_OR_RETURN(const Object* old, call.keyspace.Find(call.database, call.arguments[i]));
    if (old == nullptr) continue;
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(PutPairs(call));
  call.reply.Integer(1);
  return absl::OkStatus();
}

absl::Status Append(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::string_view added = call.arguments[2];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  types::String text = OpenString(call, key, old.object);
  if (!CheckStringSize(call, text.size(), added.size())) return absl::OkStatus();
  const types::StringPart part{.offset = text.size(), .bytes = added};
  RETURN_IF_ERROR(ChangeString(text, {&part, 1}));
  call.reply.Integer(static_cast<int64_t>(text.size()));
  return absl::OkStatus();
}

absl::Status StrLen(Call& call) {
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, call.arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  const uint64_t size = OpenString(call, call.arguments[1], found.object).size();
  call.reply.Integer(static_cast<int64_t>(size));
  return absl::OkStatus();
}

absl::Status GetRange(Call& call) {
  const std::optional<int64_t> start = ReadInteger(call, call.arguments[2]);
  if (!start) return absl::OkStatus();
  const std::optional<int64_t> end = ReadInteger(call, call.arguments[3]);
  if (!end) return absl::OkStatus();
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, call.arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  const IndexRange wanted{.first = *start, .last = *end};
  const uint64_t size = OpenString(call, call.arguments[1], found.object).size();
  const IndexRange range = ToIndexes(wanted, static_cast<int64_t>(size));
  if (wanted.is_backward() || range.is_empty()) {
    call.reply.Bulk("");
    return absl::OkStatus();
  }
  const types::ByteRange bytes{.start = static_cast<uint64_t>(range.first),
                               .end = static_cast<uint64_t>(range.last) + 1};
  return AnswerStringRange(call, found.object, bytes);
}

absl::Status SetRange(Call& call) {
  const std::string_view key = call.arguments[1];
  const std::string_view added = call.arguments[3];
  const std::optional<int64_t> offset = ReadInteger(call, call.arguments[2]);
  if (!offset) return absl::OkStatus();
  if (*offset < 0) {
    call.reply.Error("ERR offset is out of range");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  types::String text = OpenString(call, key, old.object);
  if (!added.empty()) {
    const types::StringPart part{.offset = static_cast<uint64_t>(*offset), .bytes = added};
    if (!CheckStringSize(call, part.offset, added.size())) return absl::OkStatus();
    RETURN_IF_ERROR(ChangeString(text, {&part, 1}));
  }
  call.reply.Integer(static_cast<int64_t>(text.size()));
  return absl::OkStatus();
}

}  // namespace nokv::command
