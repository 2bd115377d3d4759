#include "gateway/command/objects.h"

#include "gateway/backend/format_record.h"
#include "gateway/command/host.h"
#include "gateway/types/members.h"

#include <algorithm>

namespace nokv::command {

void CountLookup(Call& call, const backend::Object* object) {
  Statistics& statistics = call.host.statistics;
  (object != nullptr ? statistics.keyspace_hits : statistics.keyspace_misses).Add();
}

absl::StatusOr<const backend::Object*> LookUp(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
  if ((call.command->flags & kReadOnly) != 0) CountLookup(call, object);
  return object;
}

absl::StatusOr<FoundObject> FindObject(Call& call, std::string_view key, backend::ObjectType type) {
  ASSIGN_OR_RETURN(const backend::Object* object, LookUp(call, key));
  if (object == nullptr || object->type == type) return FoundObject{.object = object};
  call.reply.Error(kWrongType);
  return FoundObject{.has_other_type = true};
}

bool CheckMemberFits(Call& call, std::string_view member) {
  if (types::MemberFits(member)) return true;
  if (call.keyspace.format_max() >= backend::kFormatWithChunks) return true;
  call.reply.Error(fmt::format(
      "ERR NoKV: a field or member of {} bytes is too long; use at most 65000 bytes, or {}",
      member.size(), backend::kUpgradeAdvice));
  return false;
}

size_t ReplyBytesMax(const Call& call) {
  // With enough memory, a reply has room for one element of the largest size.
  return std::min(kStringBytesMax + 1024, call.host.limits.command_bytes_max);
}

ReplyLimit::ReplyLimit(const Call& call)
    : call_(call), start_(call.reply.output_bytes()), bytes_max_(ReplyBytesMax(call)) {}

absl::Status ReplyLimit::status() const { return is_exceeded() ? Refusal() : absl::OkStatus(); }

absl::Status ReplyLimit::CheckCount(uint64_t strings) const {
  constexpr std::string_view kEmpty = "$0\r\n\r\n";
  return strings > bytes_max_ / kEmpty.size() ? Refusal() : absl::OkStatus();
}

absl::Status ReplyLimit::Refusal() const {
  return ResourceExhaustedError("the reply has more than {} bytes; read the elements in parts",
                                bytes_max_);
}

}  // namespace nokv::command
