#include "raftstore/rpc/batch_shape.h"

#include "lib/net/grpc/message_shape.h"
#include "raftstore/rpc/kv_service.h"

#include <algorithm>
#include <array>
#include <span>

namespace nokv::rpc {
namespace {

// Levels of a message: a batch contains commands, a command contains a request, and a request
// contains its members.
constexpr size_t kLevels = 3;
constexpr std::array<size_t, kLevels> kFieldsMax = {kBatchCommandsMax, kBatchMembersMax,
                                                    kBatchMembersMax};

absl::Status CheckFrom(size_t level, std::string_view message) {
  std::array<size_t, kLevels> counts = {};
  if (net::CountFields(message, std::span(kFieldsMax).subspan(level),
                       std::span(counts).subspan(level))) {
    return absl::OkStatus();
  }
  if (counts[0] > kBatchCommandsMax) {
    return ResourceExhaustedError("a batch of more than {} commands", kBatchCommandsMax);
  }
  if (std::max(counts[1], counts[2]) > kBatchMembersMax) {
    return ResourceExhaustedError("commands with more than {} members", kBatchMembersMax);
  }
  return InvalidArgumentError("{} bytes are not a valid message", message.size());
}

}  // namespace

absl::Status CheckShape(std::string_view batch) { return CheckFrom(0, batch); }

absl::Status CheckRequestShape(std::string_view request) { return CheckFrom(2, request); }

}  // namespace nokv::rpc
