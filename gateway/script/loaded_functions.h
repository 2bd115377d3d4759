// The libraries of functions that this process has loaded, and the interpreter that runs them.
//
// The database stores the libraries (gateway/command/scripts/function_store.h). This process has a
// copy of one state of them, which `version` identifies. Local variables of a library keep their
// values from one call to the next, as in Redis. If the interpreter needs too much memory because
// of that, everything is dropped, and the libraries must be loaded again.
//
// Thread-safety: none.
#pragma once

#include "gateway/script/function_library.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::script {

class LoadedFunctions {
 public:
  // The parameters are those of Interpreter.
  LoadedFunctions(Clock& clock, size_t script_bytes_max);

  // Runs the code of a library until `end_nanos`. Doesn't add it to libraries(), but empties them
  // if Lua needs too much memory. InvalidArgument with Redis's message if the source has errors.
  absl::StatusOr<std::shared_ptr<const FunctionLibrary>> Load(std::string_view source,
                                                              CommandRunner& commands,
                                                              uint64_t end_nanos);

  const FunctionLibraries& libraries() const { return libraries_; }

  // Empty if no libraries are loaded.
  const std::string& version() const { return version_; }

  // Empties libraries() instead if everything was dropped since one of these was loaded.
  void Set(FunctionLibraries libraries, std::string version);

  // A second set of libraries with an interpreter of its own, for trial runs
  // (gateway/backend/keyspace.h). These must not change the local variables of the real ones.
  LoadedFunctions& ForDryRuns();

  // As Interpreter::Run(), for a function of libraries(). While the run is suspended, all functions
  // may be called. It ends with the library with which it began.
  absl::Status Run(const Invocation& invocation, resp::Writer& reply);

  size_t memory_bytes() const { return interpreter_->memory_bytes(); }

 private:
  bool NeedsTooMuchMemory();
  void Drop();

  Clock& clock_;
  const size_t script_bytes_max_;
  std::shared_ptr<Interpreter> interpreter_;
  FunctionLibraries libraries_;
  std::string version_;
  std::unique_ptr<LoadedFunctions> for_dry_runs_;
};

}  // namespace nokv::script
