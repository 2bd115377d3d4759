#include "raftstore/rpc/copy_request.h"

#include "lib/net/grpc/checked_message.h"
#include "lib/net/grpc/message_shape.h"
#include "raftstore/rpc/copy_message.h"

#include <array>
#include <string_view>

namespace nokv::rpc {
namespace {

// Maximum number of fields in a message. There are fewer today, but newer programs may send more.
constexpr std::array<size_t, 1> kMessageFieldsMax = {64};

absl::Status CheckMessageShape(std::string_view message) {
  std::array<size_t, 1> counts = {};
  if (net::CountFields(message, kMessageFieldsMax, counts)) return absl::OkStatus();
  return InvalidArgumentError("{} bytes are not a valid request for a copy", message.size());
}

}  // namespace

absl::StatusOr<ParsedCopyRequest> ParseCopyRequest(grpc::ByteBuffer& bytes, uint64_t cluster_id) {
  if (bytes.Length() > kCopyRequestBytesMax) {
    return InvalidArgumentError("a request for a copy has {} bytes; at most {} are allowed",
                                bytes.Length(), kCopyRequestBytesMax);
  }
  raft::v1::CopyMessage message;
  RETURN_IF_ERROR(net::ParseChecked(bytes, &CheckMessageShape, &message));
  ParsedCopyRequest parsed{.request = {}, .checksum = message.checksum()};
  const raft::v1::CopyRequest& request = parsed.request;
  RETURN_IF_ERROR(DecodeCopy(message, 0, &parsed.request));
  if (request.cluster_id() != cluster_id) {
    return FailedPreconditionError("this store belongs to cluster {:016x}, not to {:016x}",
                                   cluster_id, request.cluster_id());
  }
  if (request.region_id() == 0 || request.store_id() == 0 ||
      request.step_case() == raft::v1::CopyRequest::STEP_NOT_SET) {
    return InvalidArgumentError("a request for a copy needs a region, a store and a step");
  }
  return parsed;
}

}  // namespace nokv::rpc
