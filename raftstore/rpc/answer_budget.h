// Limits the total size of responses that clients have not read yet.
//
// Invariant: unread responses to reads take at most `bytes_max` bytes in total. Responses to writes
// are always kept, even above the limit. They are small, and the limits on commands in progress
// bound their number.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/grpc/byte_budget.h"
#include "proto/kv.pb.h"

#include <cstdint>

namespace nokv::rpc {

class AnswerBudget {
 public:
  explicit AnswerBudget(uint64_t bytes_max) : bytes_(bytes_max) {}

  AnswerBudget(const AnswerBudget&) = delete;
  AnswerBudget& operator=(const AnswerBudget&) = delete;

  // Adds `bytes`, the size of `result`, to the budget and returns the added size. If the budget is
  // used up or `has_room` is false, and `result` belongs to a read, first replaces it by a refusal.
  // This is safe, because a read changes nothing.
  uint64_t Take(kv::v1::CommandResult& result, uint64_t bytes, bool has_room = true);

  // Returns `bytes` to the budget, because the client has read them or is gone.
  void Give(uint64_t bytes) { bytes_.Give(bytes); }

  // True if more than half of the budget is used.
  bool is_scarce() const { return bytes_.is_scarce(); }

 private:
  net::ByteBudget bytes_;
};

}  // namespace nokv::rpc
