// A library of functions: its code, and the functions that the code has registered.
//
// The code begins with a line such as "#!lua name=mylib".
//
// Thread-safety: none.
#pragma once

#include "gateway/script/interpreter.h"

#include <absl/container/flat_hash_map.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::script {

struct LibraryHeader {
  std::string name;
  std::string_view code;  // The source after the first line, including its line end.
};

// InvalidArgument with Redis's message if the first line of `source` is wrong.
absl::StatusOr<LibraryHeader> ReadLibraryHeader(std::string_view source);

class FunctionLibrary {
 public:
  // `functions` must be from this interpreter.
  FunctionLibrary(std::shared_ptr<Interpreter> interpreter, std::string name, std::string source,
                  std::vector<RegisteredFunction> functions);
  ~FunctionLibrary();

  FunctionLibrary(const FunctionLibrary&) = delete;
  FunctionLibrary& operator=(const FunctionLibrary&) = delete;

  const Interpreter& interpreter() const { return *interpreter_; }

  const std::string& name() const { return name_; }

  const std::string& source() const { return source_; }

  // Sorted by name.
  const std::vector<RegisteredFunction>& functions() const { return functions_; }

  // An estimate of the memory that the library needs outside of Lua.
  size_t size_bytes() const { return size_bytes_; }

 private:
  const std::shared_ptr<Interpreter> interpreter_;
  const std::string name_;
  const std::string source_;
  const std::vector<RegisteredFunction> functions_;
  const size_t size_bytes_;
};

struct FoundFunction {
  std::shared_ptr<const FunctionLibrary> library;  // Null if there is no such function.
  const RegisteredFunction* function = nullptr;
};

// Libraries with different names, whose functions have different names.
class FunctionLibraries {
 public:
  // Limit for the sum of FunctionLibrary::size_bytes(). All libraries are stored as one value.
  static constexpr size_t kBytesMax = 4 << 20;

  FunctionLibraries() = default;
  explicit FunctionLibraries(std::shared_ptr<const FunctionLibrary> library);

  using ByName = std::map<std::string, std::shared_ptr<const FunctionLibrary>, std::less<>>;

  const ByName& all() const { return libraries_; }

  // Ignores the case of the name.
  FoundFunction Find(std::string_view function) const;

  size_t functions() const { return functions_.size(); }

  struct JoinOptions {
    bool replaces = false;  // Replaces libraries with the same names.
  };

  // Adds other libraries. Changes nothing and returns AlreadyExists with Redis's message if names
  // collide, or ResourceExhausted if all together are larger than kBytesMax.
  absl::Status Join(const FunctionLibraries& others, const JoinOptions& options);

  // Returns false if there is no such library.
  bool Remove(std::string_view name);

 private:
  struct Place {
    const FunctionLibrary* library;
    const RegisteredFunction* function;
  };

  size_t size_bytes_ = 0;
  ByName libraries_;
  absl::flat_hash_map<std::string, Place> functions_;  // By name in lower case.
};

}  // namespace nokv::script
