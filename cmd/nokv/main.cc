// The program `nokv`: tools for database directories and clusters, and the servers of a cluster.

#include "cmd/nokv/command.h"
#include "cmd/nokv/transfer/import.h"
#include "cmd/nokv/users/user_command.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/password_source.h"
#include "ops/daemon/process_setup.h"

#include <CLI/CLI.hpp>
#include <absl/synchronization/mutex.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string>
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

// Gives NOKV_PD_ADDR to the parsed command as --pd-addr, if it is a client without another target.
// Returns whether it did. CLI11's envname() would override --config, and conflict with --workdir.
bool ApplyPdVariable(CLI::App& app) {
  CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  CLI::Option* const pd = command->get_option_no_throw("--pd-addr");
  const std::string address = daemon::Variable("NOKV_PD_ADDR");
  if (pd == nullptr || address.empty() || command->get_group() == kDaemonGroup) return false;
  for (CLI::Option* given : command->parse_order()) {
    const bool is_target = given == pd || given->check_lname("config") ||
                           given->check_lname("workdir") || pd->get_excludes().contains(given);
    if (is_target) return false;
  }
  pd->add_result(address)->run_callback();
  return true;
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
  AddGroup(
      app, chosen, "Database directory",
      {AddGet, AddScan, AddSet, AddDel, AddStats, AddManifest, AddVlog, AddVerify, AddCompact});
  AddGroup(app, chosen, "Backups and imports", {AddBackup, AddCheckpoint, AddImport});
  AddGroup(app, chosen, "Users and TLS", {AddUser, AddAuth, AddCerts});
  AddClusterCommands(app, chosen);
  AddGroup(app, chosen, kDaemonGroup, {AddDoctor});

  if (const std::optional<int> code = daemon::Parse(app, argc, argv)) return *code;

  const bool uses_variable = ApplyPdVariable(app);
  absl::Status status = WithCredentialHint(chosen());
  if (uses_variable && StdView(status.message()).find("--pd-addr") != std::string_view::npos) {
    status = WithHint(status, "the value of --pd-addr comes from NOKV_PD_ADDR");
  }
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
