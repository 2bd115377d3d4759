// Collects the functions that the code of a library registers with redis.register_function().
//
// Thread-safety: none.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::script {

struct RegisteredFunction {
  std::string name;
  std::optional<std::string> description = {};
  uint32_t flags = 0;  // Bit i is kScriptFlags[i].
  int function = 0;    // The compiled function, for Interpreter::Run().

  bool is_read_only() const { return (flags & 1) != 0; }

  bool allows_oom() const { return (flags & 2) != 0; }

  // An estimate of the memory that the function needs outside of Lua.
  size_t size_bytes() const { return 100 + name.size() + (description ? description->size() : 0); }
};

class FunctionRegistry {
 public:
  // Limit for the sum of RegisteredFunction::size_bytes(). Lua's memory limit doesn't include it.
  static constexpr size_t kBytesMax = 1 << 20;

  // HasRoomFor() only checks kBytesMax. Add() returns false and adds nothing if the library already
  // has a function with this name.
  bool HasRoomFor(const RegisteredFunction& function) const;
  bool Add(RegisteredFunction function);

  const std::vector<RegisteredFunction>& functions() const { return functions_; }

 private:
  std::vector<RegisteredFunction> functions_;
  absl::flat_hash_set<std::string> names_;  // In lower case.
  size_t bytes_ = 0;
};

}  // namespace nokv::script
