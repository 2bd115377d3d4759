#include "gateway/server/memory_plan.h"

#include <algorithm>

namespace nokv::server {

MemoryPlan PlanMemory(const MemorySizes& sizes, const ServerOptions& options) {
  MemoryPlan plan{.server = options};
  ServerOptions& limits = plan.server;
  const uint64_t spare_bytes = sizes.limit_bytes - std::min(sizes.backend_bytes, sizes.limit_bytes);

  // Clients only wait at these limits. With a budget of 512 MiB, they have their defaults.
  const size_t budget = std::min(sizes.backend_bytes, spare_bytes);
  limits.open_bytes_max = std::clamp<size_t>(budget / 8, 8 << 20, limits.open_bytes_max);
  limits.batch_reply_bytes_max =
      std::clamp<size_t>(budget / 8, 4 << 20, limits.batch_reply_bytes_max);
  limits.read_bytes_max = std::clamp<size_t>(budget / 2, 16 << 20, limits.read_bytes_max);
  limits.output_pause_bytes = std::clamp<size_t>(budget / 512, 64 << 10, limits.output_pause_bytes);
  plan.transactions_max = std::clamp<size_t>(budget / (64 << 10), 1024, 8192);

  // Commands fail at the other limits, so these use all memory that there is. A large value has
  // several copies: in the input, the write and the reply.
  const size_t value_bytes =
      std::max<size_t>(std::min(sizes.limit_bytes / 4, spare_bytes / 2), 16 << 20);
  plan.script_bytes_max = std::min<size_t>(value_bytes, 256 << 20);
  plan.commands.command_bytes_max = value_bytes;
  const size_t string_bytes = std::min(value_bytes, plan.commands.read_string_bytes_max);
  plan.commands.read_string_bytes_max = string_bytes;
  limits.argument_bytes_max = static_cast<int64_t>(string_bytes);
  // The longest argument must get in, beside the turns of other clients and their small buffers.
  limits.clients_bytes_max =
      std::max(std::clamp<size_t>(value_bytes, 32 << 20, limits.clients_bytes_max),
               string_bytes + limits.open_bytes_max / 4 * 5);
  return plan;
}

}  // namespace nokv::server
