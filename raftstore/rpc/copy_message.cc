#include "raftstore/rpc/copy_message.h"

#include "engine/base/crc32c.h"
#include "lib/net/grpc/message_shape.h"

#include <array>

namespace nokv::rpc {
namespace {

// Maximum numbers of fields in a request or response, and in the message inside it, which can have
// many hashes. There are fewer today, but newer programs may send more.
constexpr std::array<size_t, 2> kBodyFieldsMax = {64, 4096};

}  // namespace

raft::v1::CopyMessage EncodeCopy(const google::protobuf::MessageLite& body,
                                 uint32_t request_checksum) {
  raft::v1::CopyMessage message;
  body.SerializeToString(message.mutable_body());
  message.set_checksum(ExtendCrc32c(request_checksum, message.body()));
  return message;
}

absl::Status DecodeCopy(const raft::v1::CopyMessage& message, uint32_t request_checksum,
                        google::protobuf::MessageLite* body) {
  const uint32_t checksum = ExtendCrc32c(request_checksum, message.body());
  if (checksum != message.checksum()) {
    return DataLossError(
        "a message of {} bytes was damaged on its way: its checksum is {:08x}, not {:08x}",
        message.body().size(), checksum, message.checksum());
  }
  std::array<size_t, 2> counts = {};
  if (net::CountFields(message.body(), kBodyFieldsMax, counts) &&
      body->ParseFromString(message.body())) {
    return absl::OkStatus();
  }
  return InvalidArgumentError("{} bytes are not a valid {}", message.body().size(),
                              body->GetTypeName());
}

}  // namespace nokv::rpc
