#include "gateway/command/memory_budget.h"

#include "gateway/command/host.h"

#include <algorithm>

namespace nokv::command {

MemoryBudget::MemoryBudget(const Call& call, std::string_view subject)
    : call_(call),
      subject_(subject),
      kept_before_bytes_(call.keyspace.kept_bytes()),
      messages_before_bytes_(call.host.messages.outbox.size_bytes()) {}

absl::Status MemoryBudget::Check(size_t other_bytes) const {
  // Both sizes can shrink: replaced values are freed, and other batches deliver their messages.
  const auto growth = [](size_t before, size_t now) { return std::max(before, now) - before; };
  const size_t bytes = growth(kept_before_bytes_, call_.keyspace.kept_bytes()) +
                       growth(messages_before_bytes_, call_.host.messages.outbox.size_bytes()) +
                       other_bytes;
  const size_t bytes_max = call_.host.limits.command_bytes_max;
  if (bytes <= bytes_max) return absl::OkStatus();
  return ResourceExhaustedError("{} need more than {} bytes of memory", subject_, bytes_max);
}

}  // namespace nokv::command
