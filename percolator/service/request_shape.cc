#include "percolator/service/request_shape.h"

#include "lib/net/grpc/message_shape.h"
#include "percolator/client/commit.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"

#include <cstddef>

namespace nokv::txn {
namespace {

constexpr size_t kUnknownFieldsMax = 16;

// Counts the fields that each take memory: elements of lists, and unknown fields. Those of
// `message` itself are taken from `room`, and those of the messages in it from `inner_room`. No
// type contains itself, so the depth is limited.
absl::Status CountElements(const google::protobuf::Descriptor& type, std::string_view message,
                           size_t& room, size_t& inner_room) {
  Decoder in(message);
  int number = 0;
  std::string_view content;
  while (!in.done()) {
    if (!net::ReadField(in, &number, &content)) {
      return Failure(v1::ERROR_REASON_INVALID_REQUEST,
                     fmt::format("a {} of {} bytes can't be decoded", type.name(), message.size()));
    }
    const google::protobuf::FieldDescriptor* const field = type.FindFieldByNumber(number);
    if ((field == nullptr || field->is_repeated()) && room-- == 0) {
      return Failure(
          v1::ERROR_REASON_TOO_LARGE,
          fmt::format("the request has too many keys; the limits are {} written keys, {} read "
                      "keys, {} keys in a turn, and {} keys in a batch",
                      client::kTransactionKeysMax, client::kTransactionReadsMax, kTurnKeysMax,
                      kBatchKeysMax));
    }
    if (field != nullptr && field->message_type() != nullptr) {
      RETURN_IF_ERROR(CountElements(*field->message_type(), content, inner_room, inner_room));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckShapeOf(const google::protobuf::Descriptor& type, std::string_view request) {
  const bool is_commit = &type == v1::CommitRequest::descriptor();
  size_t room = kUnknownFieldsMax + (is_commit ? client::kTransactionKeysMax : kBatchKeysMax);
  size_t inner_room =
      kUnknownFieldsMax + kTurnKeysMax + (is_commit ? client::kTransactionReadsMax : 0);
  return CountElements(type, request, room, inner_room);
}

}  // namespace nokv::txn
