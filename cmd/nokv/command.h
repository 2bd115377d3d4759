// Code that all subcommands of `nokv` share: flags, opening the directory, and errors with advice.
//
// Each command has one file. Its function Add<Name>() declares its flags and its example. If the
// user calls the command, `chosen` is set to its action, which runs after the whole command line
// was parsed. A command returns a status and never exits the process itself. The first line of the
// status's message is the error. Further lines tell the user what to do next.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/credential_flags.h"
#include "engine/base/status.h"
#include "engine/db.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's name.
class App;
}

namespace nokv::cli {

inline constexpr int kExitOk = 0;
inline constexpr int kExitFailure = 1;  // The command has failed, or has found damage.
inline constexpr int kExitUsage = 2;    // The command line was wrong.

using Action = std::function<absl::Status()>;

// The commands of this group take a daemon's flags, and so ignore NOKV_PD_ADDR.
inline constexpr const char* kDaemonGroup = "Daemons";

// Calls functions that add one command each. `nokv --help` lists the commands under `title`.
void AddGroup(CLI::App& app, Action& chosen, const std::string& title,
              std::initializer_list<void (*)(CLI::App&, Action&)> commands);

void AddStats(CLI::App& app, Action& chosen);
void AddManifest(CLI::App& app, Action& chosen);
void AddVlog(CLI::App& app, Action& chosen);
void AddVerify(CLI::App& app, Action& chosen);
void AddGet(CLI::App& app, Action& chosen);
void AddScan(CLI::App& app, Action& chosen);
void AddSet(CLI::App& app, Action& chosen);
void AddDel(CLI::App& app, Action& chosen);
void AddCheckpoint(CLI::App& app, Action& chosen);
void AddBackup(CLI::App& app, Action& chosen);
void AddCompact(CLI::App& app, Action& chosen);
void AddCerts(CLI::App& app, Action& chosen);
// Call this after AddClusterCommands(), because the doctor takes the flags of the daemons.
void AddDoctor(CLI::App& app, Action& chosen);

// Adds all commands for clusters. A build without cluster support gets only `hot`, for one process.
void AddClusterCommands(CLI::App& app, Action& chosen);

void AddRegions(CLI::App& app, Action& chosen);
void AddRegion(CLI::App& app, Action& chosen);
void AddRegionBalance(CLI::App& region, Action& chosen);
void AddRegionBoundaries(CLI::App& region, Action& chosen);
void AddRegionCompare(CLI::App& region, Action& chosen);
void AddRegionGiveUp(CLI::App& region, Action& chosen);
void AddRegionRecover(CLI::App& region, Action& chosen);
void AddStore(CLI::App& app, Action& chosen);
void AddClone(CLI::App& app, Action& chosen);
void AddKv(CLI::App& app, Action& chosen);
void AddTxn(CLI::App& app, Action& chosen);
void AddWatch(CLI::App& app, Action& chosen);
void AddMvcc(CLI::App& app, Action& chosen);
void AddPd(CLI::App& app, Action& chosen);
void AddInit(CLI::App& app, Action& chosen);
void AddPdMember(CLI::App& app, Action& chosen);
void AddServe(CLI::App& app, Action& chosen);
void AddStatus(CLI::App& app, Action& chosen);
void AddHot(CLI::App& app, Action& chosen);

// Flags that several commands have. Each command declares the ones that it uses.
struct CommonFlags {
  std::string workdir;
  std::string column_family = "default";
  std::string key;  // As it was typed. See KeyFromText().
  bool json = false;
  bool hex = false;
  bool system = false;
  bool redis = false;      // See redis_keys.h.
  int redis_database = 0;  // Used only with `redis`.
  CredentialFlags credentials = {};
};

struct CommandText {
  std::string name;
  std::string description;
  std::string example;  // Printed at the end of the help.
};

// Adds a subcommand without flags. `is_called` is called after the whole command line was parsed.
CLI::App& AddBareCommand(CLI::App& app, const CommandText& text, std::function<void()> is_called);

// A CLI11 check for integers of 64 bits. Returns an error text, or an empty string. Without this
// check, CLI11 accepts a minus sign, and changes a number that is too large to the largest one.
std::string CheckWhole(const std::string& text);

void AddWorkdirFlag(CLI::App& command, CommonFlags& flags);
void AddJsonFlag(CLI::App& command, CommonFlags& flags);

// The result of AddCommand(), with which further flags can be added.
template <typename Flags>
struct Command {
  CLI::App& app;
  Flags& flags;
};

// Adds a subcommand with the flags --workdir and --json. It calls `run` with its flags.
template <typename Flags>
Command<Flags> AddCommand(CLI::App& app, Action& chosen, const CommandText& text,
                          absl::Status (*run)(const Flags&)) {
  auto flags = std::make_shared<Flags>();
  CLI::App& command = AddBareCommand(
      app, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  AddWorkdirFlag(command, *flags);
  AddJsonFlag(command, *flags);
  return {command, *flags};
}

void AddKeyFlags(CLI::App& command, CommonFlags& flags);  // Adds --cf and --hex.
void AddKeyArgument(CLI::App& command, CommonFlags& flags);
void AddSystemFlag(CLI::App& command, CommonFlags& flags);

// Opens the database read-only, so nothing in the directory changes. Errors tell the user what to
// do next.
absl::StatusOr<std::unique_ptr<DB>> OpenReadOnly(const std::string& workdir,
                                                 RecoveryReport* report = nullptr,
                                                 vfs::FileSystem* files = nullptr);

enum class IfMissing { kFail, kCreate };

// Opens the database for writing. With kCreate, a new database is created only if the directory
// doesn't exist or is empty. So it is never created among other files.
absl::StatusOr<std::unique_ptr<DB>> OpenWritable(const std::string& workdir, IfMissing if_missing,
                                                 vfs::FileSystem* files = nullptr);

// Returns InvalidArgument if `directory`, which is the value of `flag`, is empty.
absl::Status CheckIsNamed(const std::string& directory, std::string_view flag);

// Finds a column family by its name. If there is none, returns NotFound with a list of the existing
// families.
absl::StatusOr<ColumnFamilyHandle> FindFamily(DB& db, const std::string& name);

// Decodes a key from the command line. It is escaped text, or hex digits with --hex.
absl::StatusOr<std::string> KeyFromText(const CommonFlags& flags, const std::string& text);

// Formats a key so that KeyFromText() can read it again.
std::string KeyToText(const CommonFlags& flags, std::string_view key);

// Returns InvalidArgument for keys that belong to the system, unless the user has given --system.
absl::Status CheckKeyMayChange(const CommonFlags& flags, std::string_view key);

// Returns FailedPrecondition if the directory belongs to a store or to PD, because only the cluster
// may change it. Call this before OpenWritable(), which already writes to the directory.
absl::Status CheckIsUsersOwn(const std::string& workdir);

// Adds the fields `name` and `name`_encoding. The encoding is "hex" with --hex. Otherwise it is
// "utf8" if the bytes are UTF-8, and "base64" if not.
void PutValue(nlohmann::ordered_json& object, const CommonFlags& flags, std::string_view name,
              std::string_view bytes);

// Adds a line to the status's message that tells the user what to do.
absl::Status WithHint(const absl::Status& status, std::string_view hint);

// Adds a hint to the error of a daemon that can't open its directory, unless the message already
// has one. The hint is `if_taken` if the directory belongs to another process, and `if_damaged` if
// it is damaged.
absl::Status WithDaemonHint(const absl::Status& status, std::string_view if_taken,
                            std::string_view if_damaged);

}  // namespace nokv::cli
