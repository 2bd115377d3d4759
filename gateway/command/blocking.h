// Lets commands such as BLPOP wait until a key has elements. A new command that waits calls
// PopOrWait().
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace nokv::command {

struct KeysToPop {
  std::span<const std::string_view> keys;
  backend::ObjectType type = backend::ObjectType::kList;
  uint64_t timeout_ms = 0;  // From ReadTimeout().
};

// Removes elements from the key and replies with them. The key has an object of the right type.
// Returns how many elements are left.
using PopKey = absl::FunctionRef<absl::StatusOr<uint64_t>(std::string_view key)>;

// Calls `pop` for the first key that has elements. If there is none, the client waits, and the
// command runs again when one of the keys may have some. Between MULTI and EXEC and in scripts,
// commands never wait: then the reply is a null array.
absl::Status PopOrWait(Call& call, const KeysToPop& wanted, PopKey pop);

// Reads a timeout in seconds and returns it in milliseconds; 0 means that the client waits for
// ever. Returns nullopt if it has replied with an error.
std::optional<uint64_t> ReadTimeout(Call& call, std::string_view text);

}  // namespace nokv::command
