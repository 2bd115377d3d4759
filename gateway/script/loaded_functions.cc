#include "gateway/script/loaded_functions.h"

#include <utility>

namespace nokv::script {

LoadedFunctions::LoadedFunctions(Clock& clock, size_t script_bytes_max)
    : clock_(clock), script_bytes_max_(script_bytes_max) {
  Drop();
}

absl::StatusOr<std::shared_ptr<const FunctionLibrary>> LoadedFunctions::Load(
    std::string_view source, CommandRunner& commands, uint64_t end_nanos) {
  ASSIGN_OR_RETURN(LibraryHeader header, ReadLibraryHeader(source));
  ASSIGN_OR_RETURN(std::vector<RegisteredFunction> functions,
                   interpreter_->Load(header.code, commands, end_nanos));
  if (functions.empty()) return InvalidArgumentError("No functions registered");
  auto library = std::make_shared<const FunctionLibrary>(interpreter_, std::move(header.name),
                                                         std::string(source), std::move(functions));
  if (NeedsTooMuchMemory()) {
    Drop();
    return InvalidArgumentError("NoKV: the libraries need more than {} MiB of memory",
                                script_bytes_max_ / 2 >> 20);
  }
  return library;
}

void LoadedFunctions::Set(FunctionLibraries libraries, std::string version) {
  for (const auto& [name, library] : libraries.all()) {
    if (&library->interpreter() == interpreter_.get()) continue;
    libraries_ = {};
    version_.clear();
    return;
  }
  libraries_ = std::move(libraries);
  version_ = std::move(version);
}

LoadedFunctions& LoadedFunctions::ForDryRuns() {
  if (for_dry_runs_ == nullptr) {
    for_dry_runs_ = std::make_unique<LoadedFunctions>(clock_, script_bytes_max_);
  }
  return *for_dry_runs_;
}

absl::Status LoadedFunctions::Run(const Invocation& invocation, resp::Writer& reply) {
  const std::shared_ptr<Interpreter> interpreter = interpreter_;
  const absl::Status status = interpreter->Run(invocation, reply);
  if (NeedsTooMuchMemory()) Drop();
  return status;
}

bool LoadedFunctions::NeedsTooMuchMemory() {
  if (interpreter_->is_running()) return false;  // The last run to end asks again.
  if (interpreter_->memory_bytes() <= script_bytes_max_ / 2) return false;
  interpreter_->CollectAllGarbage();
  return interpreter_->memory_bytes() > script_bytes_max_ / 2;
}

void LoadedFunctions::Drop() {
  libraries_ = {};
  version_.clear();
  interpreter_ = std::make_shared<Interpreter>(clock_, script_bytes_max_, Purpose::kFunctions);
}

}  // namespace nokv::script
