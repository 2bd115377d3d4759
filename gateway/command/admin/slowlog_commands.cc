// SLOWLOG and its subcommands.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <algorithm>

namespace nokv::command {

absl::Status SlowLogGet(Call& call) {
  constexpr int64_t kDefaultCount = 10;
  constexpr std::string_view kError = "ERR count should be greater than or equal to -1";
  if (call.arguments.size() > 3) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  int64_t count = kDefaultCount;
  if (call.arguments.size() == 3) {
    const std::optional<int64_t> wanted =
        ReadCount(call, call.arguments[2], {.least = -1, .error = kError});
    if (!wanted) return absl::OkStatus();
    count = *wanted;
  }
  const std::deque<SlowCommand>& entries = call.host.times.slow_log.entries();
  const size_t shown =
      count < 0 ? entries.size() : std::min(entries.size(), static_cast<size_t>(count));
  resp::Writer& reply = call.reply;
  reply.Array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const SlowCommand& entry = entries[i];
    reply.Array(6);
    reply.Integer(static_cast<int64_t>(entry.id));
    reply.Integer(static_cast<int64_t>(entry.time_seconds));
    reply.Integer(static_cast<int64_t>(entry.nanos / 1000));
    reply.Array(entry.words.size());
    for (const std::string& word : entry.words) reply.Bulk(word);
    reply.Bulk(entry.client_address);
    reply.Bulk(entry.client_name);
  }
  return absl::OkStatus();
}

absl::Status SlowLogLen(Call& call) {
  call.reply.Integer(static_cast<int64_t>(call.host.times.slow_log.entries().size()));
  return absl::OkStatus();
}

absl::Status SlowLogReset(Call& call) {
  call.host.times.slow_log.Clear();
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
