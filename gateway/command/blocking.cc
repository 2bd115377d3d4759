#include "gateway/command/blocking.h"

#include "gateway/command/host.h"
#include "gateway/text/floats.h"

#include <cmath>
#include <string>

namespace nokv::command {

std::optional<uint64_t> ReadTimeout(Call& call, std::string_view text) {
  const std::optional<long double> seconds = ParseFloat(text);
  if (!seconds) {
    call.reply.Error("ERR timeout is not a float or out of range");
    return std::nullopt;
  }
  const long double timeout_ms = std::ceil(*seconds * 1000);
  // As in Redis, a timeout that is too large gets the error for a negative one.
  if (timeout_ms < 0 || timeout_ms >= 0x1p63L) {
    call.reply.Error("ERR timeout is negative");
    return std::nullopt;
  }
  return static_cast<uint64_t>(timeout_ms);
}

absl::Status PopOrWait(Call& call, const KeysToPop& wanted, PopKey pop) {
  const Waiters& waiters = call.host.clients.waiters;
  const bool may_wait = !call.is_executed;
  const bool has_waited = may_wait && call.has_waited;
  const WaitEnd end = has_waited ? waiters.EndOf(call.session.id) : WaitEnd::kNone;
  if (end == WaitEnd::kError) {
    call.reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
    return absl::OkStatus();
  }
  if (end == WaitEnd::kTimeout) {
    call.reply.NullArray();
    return absl::OkStatus();
  }
  for (const std::string_view key : wanted.keys) {
    ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
    if (object == nullptr) continue;
    if (object->type != wanted.type) {
      if (has_waited) continue;
      call.reply.Error(kWrongType);
      return absl::OkStatus();
    }
    // Clients that came earlier wait for this key, so its elements are for them.
    const bool is_behind =
        may_wait && !has_waited &&
        waiters.HasQueue({.database = call.database, .key = std::string(key), .type = wanted.type});
    if (is_behind) continue;
    ASSIGN_OR_RETURN(call.elements_left, pop(key));
    return absl::OkStatus();
  }
  if (may_wait) {
    call.wait = KeyWait{.type = wanted.type, .timeout_ms = wanted.timeout_ms, .keys = wanted.keys};
  } else {
    call.reply.NullArray();
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
