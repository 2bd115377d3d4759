// Limits the number of fields of a request before it is parsed. Many empty fields are small on the
// wire, but large in memory.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <string_view>

namespace google::protobuf {
class Descriptor;
}

namespace nokv::txn {

absl::Status CheckShapeOf(const google::protobuf::Descriptor& type, std::string_view request);

template <typename Request>
absl::Status CheckShape(std::string_view request) {
  return CheckShapeOf(*Request::descriptor(), request);
}

}  // namespace nokv::txn
