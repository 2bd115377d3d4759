// Parses messages that arrive as bytes, after a check of the bytes, such as a limit of fields.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>
#include <string_view>

namespace nokv::net {

// Passes the bytes to `check`, then parses them. Empties `bytes`.
template <typename Message>
absl::Status ParseChecked(grpc::ByteBuffer& bytes, absl::Status (*check)(std::string_view),
                          Message* message) {
  grpc::Slice piece;
  if (!bytes.TrySingleSlice(&piece).ok() && !bytes.DumpToSingleSlice(&piece).ok()) {
    return InternalError("a message of {} bytes that can't be read", bytes.Length());
  }
  bytes.Clear();  // Otherwise the message would be in memory three times.
  RETURN_IF_ERROR(check({reinterpret_cast<const char*>(piece.begin()), piece.size()}));
  if (!message->ParseFromArray(piece.begin(), static_cast<int>(piece.size()))) {
    return InvalidArgumentError("a message that is no {}", Message::descriptor()->name());
  }
  return absl::OkStatus();
}

}  // namespace nokv::net
