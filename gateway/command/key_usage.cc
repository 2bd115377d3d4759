#include "gateway/command/key_usage.h"

#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/key_specs.h"

#include <algorithm>
#include <array>

namespace nokv::command {
namespace {

bool TouchesKeys(const Call& call) {
  // These only inspect keys, as in Redis. RESTORE sets the usage itself.
  constexpr std::array kInspecting = {
      Exists,      Type,           Ttl,        PTtl,           ExpireTime,     PExpireTime,
      MemoryUsage, ObjectEncoding, ObjectFreq, ObjectIdleTime, ObjectRefCount, Restore};
  const Command& command = *call.command;
  if (call.is_repeated && !call.has_waited) return false;
  if (command.name == "touch") return true;
  if (call.session.leaves_access_times || command.group == Group::kScripting) return false;
  return (command.flags & (kWrite | kReadOnly)) != 0 &&
         std::find(kInspecting.begin(), kInspecting.end(), command.handler) == kInspecting.end();
}

}  // namespace

absl::Status TouchKeys(Call& call) {
  if (!TouchesKeys(call)) return absl::OkStatus();
  for (const FoundKey& found : FindKeys(*call.command, call.arguments)) {
    const std::string_view key = call.arguments[found.place];
    ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
    if (object != nullptr) call.host.size_limit->Touch(call.database, key);
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
