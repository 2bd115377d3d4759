#include "gateway/command/objects.h"

#include "gateway/command/host.h"
#include "gateway/types/members.h"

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
  call.reply.Error(
      fmt::format("ERR NoKV: a field or member of {} bytes is too long; use at most 65000 bytes",
                  member.size()));
  return false;
}

absl::Status ReplyLimit::status() const { return is_exceeded() ? Refusal() : absl::OkStatus(); }

absl::Status ReplyLimit::CheckCount(uint64_t strings) {
  constexpr std::string_view kEmpty = "$0\r\n\r\n";
  return strings > kReplyBytesMax / kEmpty.size() ? Refusal() : absl::OkStatus();
}

absl::Status ReplyLimit::Refusal() {
  return ResourceExhaustedError("the reply has more than {} bytes; read the elements in parts",
                                kReplyBytesMax);
}

}  // namespace nokv::command
