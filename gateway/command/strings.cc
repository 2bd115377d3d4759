#include "gateway/command/strings.h"

#include "gateway/backend/format_record.h"
#include "gateway/command/host.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <utility>

namespace nokv::command {
namespace {

// Checks the size first, because one SETBIT makes a string that needs 512 MiB to read.
absl::Status CheckReadBytes(const Call& call, uint64_t bytes) {
  const size_t bytes_max = call.host.limits.read_string_bytes_max;
  if (bytes <= bytes_max) return absl::OkStatus();
  return ResourceExhaustedError(
      "this gateway has memory for {} bytes of a string, but the command needs {}; read the "
      "string in parts with GETRANGE",
      bytes_max, bytes);
}

}  // namespace

absl::StatusOr<FoundObject> FindString(Call& call, std::string_view key) {
  return FindObject(call, key, backend::ObjectType::kString);
}

absl::StatusOr<std::string_view> ReadString(Call& call, const backend::Object* object,
                                            std::string* buffer) {
  const types::String text = OpenString(call, {}, object);  // Only changes need the key.
  RETURN_IF_ERROR(CheckReadBytes(call, text.size()));
  return text.Read({}, buffer);
}

absl::Status AnswerStringRange(Call& call, const backend::Object* object, types::ByteRange range) {
  const types::String text = OpenString(call, {}, object);
  const uint64_t end = std::min(range.end, text.size());
  const uint64_t bytes = end - std::min(range.start, end);
  RETURN_IF_ERROR(CheckReadBytes(call, bytes));
  call.reply.BeginBulk(bytes);
  uint64_t next = end - bytes;
  const auto append = [&](const types::StringPart& part) {
    call.reply.AppendZeros(part.offset - next);
    call.reply.Append(part.bytes);
    next = part.end();
    return true;
  };
  RETURN_IF_ERROR(text.VisitStored(range, append));
  call.reply.AppendZeros(end - next);
  call.reply.EndBulk();
  return absl::OkStatus();
}

absl::Status ReplaceString(Call& call, std::string_view key, const backend::Object* old,
                           std::string text) {
  backend::Object changed{.expiry_ms = old == nullptr ? 0 : old->expiry_ms, .payload = {}};
  types::SetPayload(call.keyspace, std::move(text), &changed);
  return PutString(call, key, changed);
}

absl::Status ChangeString(types::String& text, std::span<const types::StringPart> parts) {
  RETURN_IF_ERROR(text.Write(parts));
  return text.Store();
}

bool CheckStringSize(Call& call, size_t size, size_t added) {
  if (size <= kStringBytesMax && added <= kStringBytesMax - size) {
    return CheckFitsKeyspace(call, size + added);
  }
  call.reply.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

bool CheckFitsKeyspace(Call& call, size_t size) {
  const size_t bytes_max = call.keyspace.payload_bytes_max();
  if (size <= bytes_max || call.keyspace.format_max() >= backend::kFormatWithChunks) return true;
  call.reply.Error(
      fmt::format("ERR NoKV: a value can have at most {} bytes; this one would have {}; {}",
                  bytes_max, size, backend::kUpgradeAdvice));
  return false;
}

}  // namespace nokv::command
