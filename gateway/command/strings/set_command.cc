// SET with all its options, SETNX, SETEX, PSETEX, GETSET, GETDEL and GETEX.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/strings.h"
#include "gateway/command/strings/expiry_options.h"

#include <optional>

namespace nokv::command {
namespace {

using backend::Object;
using backend::ObjectType;

struct SetOptions {
  bool only_if_absent = false;
  bool only_if_present = false;
  bool returns_old = false;
  ExpiryOption expiry;
};

// Returns nullopt for a syntax error.
std::optional<SetOptions> ReadOptions(const Call& call) {
  SetOptions options;
  const auto& arguments = call.arguments;
  for (size_t i = 3; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    if (IsWord(word, "nx") && !options.only_if_present) {
      options.only_if_absent = true;
    } else if (IsWord(word, "xx") && !options.only_if_absent) {
      options.only_if_present = true;
    } else if (IsWord(word, "get")) {
      options.returns_old = true;
    } else if (!ReadExpiryOption(call, &i, &options.expiry) ||
               options.expiry.kind == ExpiryKind::kPersist) {
      return std::nullopt;
    }
  }
  return options;
}

absl::Status SetWithTime(Call& call, ExpiryKind kind) {
  const std::optional<uint64_t> expiry_ms =
      ReadExpiryTime(call, {.kind = kind, .text = call.arguments[2]});
  if (!expiry_ms) return absl::OkStatus();
  RETURN_IF_ERROR(
      PutString(call, call.arguments[1], {.expiry_ms = *expiry_ms, .payload = call.arguments[3]}));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status AnswerOld(Call& call, const FoundObject& old) {
  if (old.object != nullptr) return AnswerString(call, *old.object);
  if (!old.has_other_type) call.reply.Null();
  return absl::OkStatus();
}

}  // namespace

absl::Status Set(Call& call) {
  const std::optional<SetOptions> options = ReadOptions(call);
  if (!options) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  const std::optional<uint64_t> expiry_ms = ReadExpiryTime(call, options->expiry);
  if (!expiry_ms) return absl::OkStatus();

  const std::string_view key = call.arguments[1];
  const bool keeps_expiry = options->expiry.kind == ExpiryKind::kKeep;
  const bool needs_old =
      options->returns_old || options->only_if_absent || options->only_if_present || keeps_expiry;
  const Object* old = nullptr;
  if (needs_old) {
    ASSIGN_OR_RETURN(old, call.keyspace.Find(call.database, key));
  }
  const bool is_refused =
      (options->only_if_absent && old != nullptr) || (options->only_if_present && old == nullptr);
  if (options->returns_old && old != nullptr) {
    if (old->type != ObjectType::kString) {
      call.reply.Error(kWrongType);
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(AnswerString(call, *old));
  } else if (options->returns_old || is_refused) {
    call.reply.Null();
  } else {
    call.reply.Ok();
  }
  if (is_refused) return absl::OkStatus();

  Object object{.expiry_ms = *expiry_ms, .payload = call.arguments[2]};
  if (keeps_expiry && old != nullptr) object.expiry_ms = old->expiry_ms;
  return PutString(call, key, object);
}

absl::Status SetNx(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const Object* old, call.keyspace.Find(call.database, key));
  if (old == nullptr) {
    RETURN_IF_ERROR(PutString(call, key, {.payload = call.arguments[2]}));
  }
  call.reply.Integer(old == nullptr ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SetEx(Call& call) { return SetWithTime(call, ExpiryKind::kSeconds); }

absl::Status PSetEx(Call& call) { return SetWithTime(call, ExpiryKind::kMilliseconds); }

absl::Status GetSet(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  RETURN_IF_ERROR(AnswerOld(call, old));
  if (old.has_other_type) return absl::OkStatus();
  return PutString(call, key, {.payload = call.arguments[2]});
}

absl::Status GetDel(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  RETURN_IF_ERROR(AnswerOld(call, old));
  if (old.object == nullptr) return absl::OkStatus();
  return call.keyspace.Remove(call.database, key).status();
}

absl::Status GetEx(Call& call) {
  ExpiryOption option;
  for (size_t i = 2; i < call.arguments.size(); ++i) {
    if (ReadExpiryOption(call, &i, &option) && option.kind != ExpiryKind::kKeep) continue;
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.object == nullptr) return AnswerOld(call, old);
  const std::optional<uint64_t> expiry_ms = ReadExpiryTime(call, option);
  if (!expiry_ms) return absl::OkStatus();
  RETURN_IF_ERROR(AnswerOld(call, old));
  const bool removes_expiry = option.kind == ExpiryKind::kPersist && old.object->expiry_ms != 0;
  if (!option.has_time() && !removes_expiry) return absl::OkStatus();
  Object changed = *old.object;
  changed.expiry_ms = *expiry_ms;
  return call.keyspace.Put(call.database, key, changed);
}

}  // namespace nokv::command
