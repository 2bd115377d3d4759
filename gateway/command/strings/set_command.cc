// SET with all its options, MSETEX, SETNX, SETEX, PSETEX, GETSET, GETDEL and GETEX.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/strings.h"
#include "gateway/command/strings/expiry_options.h"
#include "gateway/resp/integer.h"

#include <optional>

namespace nokv::command {
namespace {

using backend::Object;
using backend::ObjectType;

struct SetOptions {
  bool only_if_absent = false;
  bool only_if_present = false;
  bool returns_old = false;
  std::optional<std::string_view> only_if_equal;
  ExpiryOption expiry;

  bool needs_old() const {
    return returns_old || only_if_absent || only_if_present || only_if_equal ||
           expiry.kind == ExpiryKind::kKeep;
  }

  // True if NX or XX prevents the write. `old` is null for an absent key.
  bool Refuses(const Object* old) const {
    return old == nullptr ? only_if_present : only_if_absent;
  }
};

// Returns nullopt for a syntax error.
std::optional<SetOptions> ReadOptions(const Call& call, size_t first) {
  SetOptions options;
  const auto& arguments = call.arguments;
  for (size_t i = first; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    if (IsWord(word, "nx") && !options.only_if_present) {
      options.only_if_absent = true;
    } else if (IsWord(word, "xx") && !options.only_if_absent) {
      options.only_if_present = true;
    } else if (IsWord(word, "ifeq") && i + 1 < arguments.size()) {
      options.only_if_equal = arguments[++i];
    } else if (IsWord(word, "get")) {
      options.returns_old = true;
    } else if (!ReadExpiryOption(call, &i, &options.expiry) ||
               options.expiry.kind == ExpiryKind::kPersist) {
      return std::nullopt;
    }
  }
  if (options.only_if_equal && (options.only_if_absent || options.only_if_present)) {
    return std::nullopt;
  }
  return options;
}

// `old` is a string, or null for an absent key.
absl::StatusOr<bool> IsEqualString(Call& call, const Object* old, std::string_view expected) {
  if (old == nullptr || OpenString(call, {}, old).size() != expected.size()) return false;
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view text, ReadString(call, old, &buffer));
  return text == expected;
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
  const std::optional<SetOptions> options = ReadOptions(call, 3);
  if (!options) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  const std::optional<uint64_t> expiry_ms = ReadExpiryTime(call, options->expiry);
  if (!expiry_ms) return absl::OkStatus();

  const std::string_view key = call.arguments[1];
  const bool keeps_expiry = options->expiry.kind == ExpiryKind::kKeep;
  const Object* old = nullptr;
  if (options->needs_old()) {
    ASSIGN_OR_RETURN(old, call.keyspace.Find(call.database, key));
  }
  const bool reads_old = options->returns_old || options->only_if_equal;
  if (reads_old && old != nullptr && old->type != ObjectType::kString) {
    call.reply.Error(kWrongType);
    return absl::OkStatus();
  }
  bool is_refused = options->Refuses(old);
  if (options->only_if_equal) {
    ASSIGN_OR_RETURN(const bool is_equal, IsEqualString(call, old, *options->only_if_equal));
    is_refused = !is_equal;
  }
  if (options->returns_old && old != nullptr) {
    RETURN_IF_ERROR(AnswerString(call, *old));
  } else if (options->returns_old || is_refused) {
    call.reply.Null();
  } else {
    call.reply.Ok();
  }
  if (is_refused) return absl::OkStatus();

  Object object{.expiry_ms = *expiry_ms, .payload = call.arguments[2]};
  if (keeps_expiry && old != nullptr) object.expiry_ms = old->key_expiry_ms();
  return PutString(call, key, object);
}

absl::Status MSetEx(Call& call) {
  const auto& arguments = call.arguments;
  const auto refuse = [&call](std::string_view error) {
    call.reply.Error(error);
    return absl::OkStatus();
  };
  const int64_t count = resp::ParseInteger(arguments[1]).value_or(0);
  if (count < 1 || count > INT32_MAX) return refuse("ERR invalid numkeys value");
  const size_t end = 2 + 2 * static_cast<size_t>(count);
  if (end > arguments.size()) return refuse("ERR wrong number of key-value pairs");
  const std::optional<SetOptions> options = ReadOptions(call, end);
  if (!options || options->returns_old || options->only_if_equal) return refuse(kSyntaxError);
  const std::optional<uint64_t> expiry_ms = ReadExpiryTime(call, options->expiry);
  if (!expiry_ms) return absl::OkStatus();

  for (size_t i = 2; i < end && options->needs_old(); i += 2) {
    ASSIGN_OR_RETURN(const Object* old, call.keyspace.Find(call.database, arguments[i]));
    if (!options->Refuses(old)) continue;
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  for (size_t i = 2; i < end; i += 2) {
    Object object{.expiry_ms = *expiry_ms, .payload = arguments[i + 1]};
    if (options->expiry.kind == ExpiryKind::kKeep) {
      ASSIGN_OR_RETURN(const Object* old, call.keyspace.Find(call.database, arguments[i]));
      if (old != nullptr) object.expiry_ms = old->key_expiry_ms();
    }
    RETURN_IF_ERROR(PutString(call, arguments[i], object));
  }
  call.reply.Integer(1);
  return absl::OkStatus();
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
