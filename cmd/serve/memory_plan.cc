#include "cmd/serve/memory_plan.h"

#include "ops/daemon/allocator.h"

#include <algorithm>

namespace nokv::serve {

MemoryPlan PlanMemory(const MemoryBudget& budget, store::StoreOptions& store) {
  constexpr uint64_t kMebibyte = 1 << 20;
  const uint64_t left = budget.limit_bytes - std::min(budget.limit_bytes, budget.engine_bytes);
  const uint64_t buffers =
      std::max(std::min(std::max(budget.engine_bytes, 256 * kMebibyte), left), 64 * kMebibyte);
  // The minimum of a part that refuses work lets the largest message or transaction through.
  const auto part = [buffers](uint64_t divisor, uint64_t mebibytes_min) {
    return std::max(buffers / divisor, mebibytes_min * kMebibyte);
  };
  const auto queue = [&](uint64_t divisor) {
    return net::MemoryLimits{.bytes_max = buffers / divisor,
                             .process_bytes = daemon::OwnMemoryBytes,
                             .process_bytes_max = budget.limit_bytes / 5 * 4};
  };

  MemoryPlan plan{.process_bytes = budget.engine_bytes + buffers};
  plan.server.receive_bytes_max = part(1, 256);
  plan.server.window_bytes = static_cast<int>(std::clamp<uint64_t>(
      buffers / 4 / plan.transactions.calls_max, net::kSmallMessageBytes, 4 * kMebibyte));

  plan.transactions.requests = queue(16);
  plan.transactions.commits = queue(16);
  plan.transactions.answers = queue(8);
  plan.transactions.watch_bytes_max = part(8, 32);
  constexpr uint64_t kOpenWatchBytes = 20 << 10;  // Measured, with gRPC's state of the call.
  plan.transactions.watches_max =
      std::min<uint64_t>(plan.transactions.watches_max, buffers / kOpenWatchBytes);

  rpc::KvLimits& kv = plan.server.kv;
  kv.requests = queue(16);
  kv.all_answer_bytes_max = part(6, 32);
  kv.answer_bytes_max = part(16, 10);
  kv.taking_time_max = absl::Seconds(5);  // The client library gives an attempt up after 3 s.
  plan.copies.response_bytes_max = part(16, 32);

  // A write is a command, then an entry that the log, the lanes and the apply queue share.
  store.command_bytes_max = part(8, 24);
  store.uncommitted_bytes_max = part(8, 16);
  store.applying_bytes_max = part(8, 16);
  store.message_bytes_max = part(8, 32);
  store.log_write_bytes = std::min(part(16, 8), store.log_write_bytes);
  plan.transport.queue_bytes_max = part(8, 32);
  store.unsynced_bytes_max = part(4, 64);
  // Waiting reads count with the answers that they don't have yet.
  store.read_bytes_max = part(2, 64);
  store.lock_bytes_max = part(2, 160);
  store.recent_commit_bytes_max = part(16, 4);
  store.backlog_bytes_max = part(8, 16);
  store.watcher_bytes_max = part(8, 16);
  return plan;
}

}  // namespace nokv::serve
