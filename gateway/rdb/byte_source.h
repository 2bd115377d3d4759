// Bytes that are read once, in order: a file, a pipe or a connection.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"

#include <cstddef>
#include <string_view>

namespace nokv::command {

class ByteSource {
 public:
  virtual ~ByteSource() = default;

  // Returns the next bytes, which are valid until the next call. They are empty only at the end.
  virtual absl::StatusOr<std::string_view> Read() = 0;
};

}  // namespace nokv::command
