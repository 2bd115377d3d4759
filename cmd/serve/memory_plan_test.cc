#include "cmd/serve/memory_plan.h"

#include <catch2/catch.hpp>

namespace nokv::serve {
namespace {

TEST_CASE("the buffers follow --memory and the limit of the cgroup", "[serve]") {
  const auto answers = [](uint64_t engine_mebibytes, uint64_t limit_mebibytes) {
    store::StoreOptions store;
    return PlanMemory({engine_mebibytes << 20, limit_mebibytes << 20}, store)
        .transactions.answers.bytes_max;
  };
  CHECK(answers(256, 16384) == answers(256, 512));
  CHECK(answers(1024, 16384) == 4 * answers(256, 512));
  CHECK(answers(384, 512) == answers(256, 512) / 2);
}

TEST_CASE("the largest messages fit the smallest plan", "[serve]") {
  store::StoreOptions store;
  const MemoryPlan plan = PlanMemory({.engine_bytes = 1 << 20, .limit_bytes = 1 << 20}, store);
  CHECK(store::Validate(store).ok());
  CHECK(store.command_bytes_max > rpc::kBatchBytesMax);
  CHECK(store.message_bytes_max > transport::kFrameBytesMax);
  CHECK(store.lock_bytes_max > client::kTransactionBytesMax);
  CHECK(plan.server.kv.answer_bytes_max > store.answer_bytes_max);
  CHECK(plan.server.receive_bytes_max > client::kTransactionBytesMax);
  CHECK(plan.copies.response_bytes_max >= rpc::kCopyBytesMax);
}

}  // namespace
}  // namespace nokv::serve
