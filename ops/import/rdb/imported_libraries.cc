#include "ops/import/rdb/imported_libraries.h"

#include "gateway/command/scripts/stored_functions.h"
#include "gateway/script/command_runner.h"
#include "gateway/script/loaded_functions.h"

#include <string>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kLibraryMemoryBytes = 256 << 20;  // The default of a gateway.
constexpr uint64_t kLibraryLoadNanos = 5'000'000'000;
constexpr size_t kLibraryTextBytesMax = 200;

// The code of a library can only register functions and write to the log.
class NoCommands final : public script::CommandRunner {
 public:
  absl::Status Run(std::span<const std::string_view>, resp::Protocol, std::string*) override {
    return FailedPreconditionError("a library can't run commands while it is loaded");
  }

  bool HasCommand(std::span<const std::string_view>) const override { return false; }

  void Log(script::LogLevel, std::string_view) override {}
};

}  // namespace

struct ImportedLibraries::Loaded {
  explicit Loaded(Clock& clock) : lua(clock, kLibraryMemoryBytes) {}

  script::LoadedFunctions lua;
  script::FunctionLibraries libraries;
};

ImportedLibraries::ImportedLibraries(Clock& clock) : clock_(clock) {}

ImportedLibraries::~ImportedLibraries() = default;

absl::Status ImportedLibraries::Load(std::string_view source) {
  if (loaded_ == nullptr) loaded_ = std::make_unique<Loaded>(clock_);
  ASSIGN_OR_RETURN(const script::LibraryHeader header, script::ReadLibraryHeader(source));
  const script::FunctionLibraries::ByName& earlier = loaded_->libraries.all();
  if (const auto same = earlier.find(header.name); same != earlier.end()) {
    if (same->second->source() == source) return absl::OkStatus();
    return AlreadyExistsError("it already exists with other code, from an earlier file or master");
  }
  NoCommands commands;
  ASSIGN_OR_RETURN(
      std::shared_ptr<const script::FunctionLibrary> library,
      loaded_->lua.Load(source, commands, clock_.MonotonicNanos() + kLibraryLoadNanos));
  return loaded_->libraries.Join(script::FunctionLibraries(std::move(library)), {});
}

absl::Status ImportedLibraries::Add(std::string_view source) {
  const absl::Status status = Load(source);
  if (status.ok()) return status;
  return InvalidArgumentError("the library of functions '{}', which can't be loaded ({})",
                              source.substr(0, std::min(source.find('\n'), kLibraryTextBytesMax)),
                              StdView(status.message()).substr(0, kLibraryTextBytesMax));
}

size_t ImportedLibraries::size() const {
  return loaded_ == nullptr ? 0 : loaded_->libraries.all().size();
}

absl::Status ImportedLibraries::Store(
    absl::FunctionRef<absl::Status(std::string_view key, std::string_view text)> put) const {
  if (loaded_ == nullptr || loaded_->libraries.all().empty()) return absl::OkStatus();
  const std::string dump = command::DumpOfLibraries(loaded_->libraries);
  RETURN_IF_ERROR(put(command::kFunctionsKey, dump));
  return put(command::kFunctionVersionKey, command::VersionOfLibraries(dump));
}

}  // namespace nokv::backup
