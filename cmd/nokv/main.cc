// The program `nokv`: tools for database directories and clusters, and the servers of a cluster.

#include "cmd/nokv/command.h"
#include "cmd/nokv/transfer/import.h"
#include "cmd/nokv/users/user_command.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/process_setup.h"

#include <CLI/CLI.hpp>
#include <absl/synchronization/mutex.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string_view>

namespace nokv::cli {
namespace {

// Prints "nokv: " and the error. The lines after it, which tell the user what to do, are indented.
void PrintError(const absl::Status& status) {
  std::string_view rest = StdView(status.message());
  const char* lead = "nokv: ";
  while (true) {
    const size_t end = rest.find('\n');
    // fmt::print() would throw if the terminal was closed.
    std::fputs(fmt::format("{}{}\n", lead, rest.substr(0, end)).c_str(), stderr);
    if (end == std::string_view::npos) return;
    rest.remove_prefix(end + 1);
    lead = "  ";
  }
}

int ExitCode(const absl::Status& status) {
  if (status.ok()) return kExitOk;
  return status.code() == absl::StatusCode::kInvalidArgument ? kExitUsage : kExitFailure;
}

int Main(int argc, char** argv) {
  daemon::SetUpProgram();
  // Debian's Abseil detects deadlocks, which slows down every lock in gRPC. Switch this off.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);

  CLI::App app(
      "Inspects and checks NoKV databases, changes single keys, and runs and inspects clusters.",
      "nokv");
  app.set_version_flag("--version", "nokv " NOKV_VERSION);
  app.require_subcommand(1);
  app.footer("`nokv COMMAND --help` shows the flags of a command and an example.");

  Action chosen;
  AddStats(app, chosen);
  AddManifest(app, chosen);
  AddVlog(app, chosen);
  AddVerify(app, chosen);
  AddGet(app, chosen);
  AddScan(app, chosen);
  AddSet(app, chosen);
  AddDel(app, chosen);
  AddCheckpoint(app, chosen);
  AddBackup(app, chosen);
  AddImport(app, chosen);
  AddCompact(app, chosen);
  AddUser(app, chosen);
  AddAuth(app, chosen);
  AddCerts(app, chosen);
  AddClusterCommands(app, chosen);
  AddDoctor(app, chosen);

  if (const std::optional<int> code = daemon::Parse(app, argc, argv)) return *code;

  const absl::Status status = WithCredentialHint(chosen());
  if (!status.ok()) PrintError(status);
  // Report a failure if the output could not be written, for example to a file on a full disk.
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    const std::string text = std::strerror(errno);
    std::fputs(fmt::format("nokv: cannot write to standard output: {}\n", text).c_str(), stderr);
    return kExitFailure;
  }
  return ExitCode(status);
}

}  // namespace
}  // namespace nokv::cli

int main(int argc, char** argv) { return nokv::cli::Main(argc, argv); }
