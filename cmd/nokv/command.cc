#include "cmd/nokv/command.h"

#include "cmd/directory_owner.h"
#include "engine/vfs/file_system.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <absl/strings/escaping.h>
#include <nlohmann/json.hpp>

#include <charconv>
#include <utility>

namespace nokv::cli {
namespace {

// Keys that begin with this byte belong to the system: Redis data and metadata.
constexpr char kFirstSystemByte = '\xff';

// Memory for a database. Commands run only for a short time, so they need much less than a server.
constexpr uint64_t kMemoryBytes = 64ull << 20;

// Returns advice for a user whose `workdir` can't be opened.
std::string HintForOpen(const absl::Status& status, const std::string& workdir) {
  switch (status.code()) {
    case absl::StatusCode::kNotFound:
      return "this is not a database directory; choose one with --workdir (`nokv set` creates a "
             "database in an empty directory)";
    case absl::StatusCode::kFailedPrecondition:
      return "stop the process that uses this directory, or use a checkpoint of the database";
    case absl::StatusCode::kDataLoss:
      return fmt::format(
          "make a copy of {}, then restore the data from a checkpoint or another replica", workdir);
    case absl::StatusCode::kUnimplemented:
      return "use the version of `nokv` that wrote the directory, or a newer version";
    case absl::StatusCode::kResourceExhausted:
      return "free some disk space, then try again";
    case absl::StatusCode::kPermissionDenied:
      return "run as a user who may read and write the directory and its files; even reading needs "
             "the lock file";
    default:
      return "if the cause is not clear, look for disk errors in the system log";
  }
}

absl::StatusOr<std::unique_ptr<DB>> OpenWithHint(const Options& options, RecoveryReport* report) {
  absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options, report);
  if (db.ok()) return db;
  return WithHint(db.status(), HintForOpen(db.status(), options.directory));
}

absl::Status CheckIsDirectory(const std::string& workdir) {
  constexpr const char* kHint = "set --workdir to the directory of a database that you may read";
  const vfs::FileSystem& files = vfs::PosixFileSystem();
  if (workdir.empty()) return WithHint(InvalidArgumentError("--workdir is empty"), kHint);
  if (!files.Exists(workdir)) {
    return WithHint(NotFoundError("directory {} does not exist", workdir), kHint);
  }
  const auto names = files.List(workdir);
  return names.ok() ? absl::OkStatus() : WithHint(names.status(), kHint);
}

// True if the directory doesn't exist or is empty.
bool IsVacant(const std::string& workdir) {
  const vfs::FileSystem& files = vfs::PosixFileSystem();
  if (!files.Exists(workdir)) return true;
  const auto names = files.List(workdir);
  return names.ok() && names->empty();
}

}  // namespace

void AddGroup(CLI::App& app, Action& chosen, const std::string& title,
              std::initializer_list<void (*)(CLI::App&, Action&)> commands) {
  for (const auto add : commands) {
    add(app, chosen);
    app.get_subcommands([](CLI::App*) { return true; }).back()->group(title);
  }
}

CLI::App& AddBareCommand(CLI::App& app, const CommandText& text, std::function<void()> is_called) {
  CLI::App* command = app.add_subcommand(text.name, text.description);
  command->footer("Example:\n  " + text.example);
  command->callback(std::move(is_called));
  return *command;
}

std::string CheckWhole(const std::string& text) {
  uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, number);
  const bool is_whole = error == std::errc() && parsed == end;
  return is_whole ? "" : fmt::format("\"{}\" is not a whole number such as 100", text);
}

void AddWorkdirFlag(CLI::App& command, CommonFlags& flags) {
  command.add_option("--workdir", flags.workdir, "Directory of the database")
      ->required()
      ->type_name("DIR");
}

void AddJsonFlag(CLI::App& command, CommonFlags& flags) {
  command.add_flag("--json", flags.json, "Print JSON");
}

void AddKeyFlags(CLI::App& command, CommonFlags& flags) {
  command.add_option("--cf", flags.column_family, "Column family")
      ->capture_default_str()
      ->type_name("NAME");
  command.add_flag("--hex", flags.hex, "Read and print keys and values as hex digits");
}

void AddKeyArgument(CLI::App& command, CommonFlags& flags) {
  command.add_option("key", flags.key, R"(Key. Write \xHH for any byte, and \\ for a backslash)")
      ->required()
      ->type_name("");
}

void AddSystemFlag(CLI::App& command, CommonFlags& flags) {
  command.add_flag("--system", flags.system,
                   "Allow changes of keys that begin with byte FF (Redis data and metadata)");
}

absl::StatusOr<std::unique_ptr<DB>> OpenReadOnly(const std::string& workdir, RecoveryReport* report,
                                                 vfs::FileSystem* files) {
  RETURN_IF_ERROR(CheckIsDirectory(workdir));
  Options options;
  options.environment.files = files;
  options.directory = workdir;
  options.create_if_missing = false;
  options.read_only = true;
  options.background_work = false;
  options.memory_bytes = kMemoryBytes;
  return OpenWithHint(options, report);
}

absl::StatusOr<std::unique_ptr<DB>> OpenWritable(const std::string& workdir, IfMissing if_missing,
                                                 vfs::FileSystem* files) {
  Options options;
  options.environment.files = files;
  options.directory = workdir;
  options.create_if_missing = if_missing == IfMissing::kCreate && IsVacant(workdir);
  options.memory_bytes = kMemoryBytes;
  RETURN_IF_ERROR(options.create_if_missing ? CheckIsNamed(workdir, "--workdir")
                                            : CheckIsDirectory(workdir));
  return OpenWithHint(options, nullptr);
}

absl::Status CheckIsNamed(const std::string& directory, std::string_view flag) {
  if (!directory.empty()) return absl::OkStatus();
  return WithHint(InvalidArgumentError("{} is empty", flag),
                  fmt::format("add a directory after {}", flag));
}

absl::StatusOr<ColumnFamilyHandle> FindFamily(DB& db, const std::string& name) {
  absl::StatusOr<ColumnFamilyHandle> family = db.FindColumnFamily(name);
  if (family.status().code() != absl::StatusCode::kNotFound) return family;
  std::string names;
  for (const auto& [other, handle] : db.ListColumnFamilies()) {
    names += (names.empty() ? "" : ", ") + Escape(other);
  }
  return WithHint(NotFoundError("column family \"{}\" does not exist", Escape(name)),
                  "choose one of these with --cf: " + names);
}

absl::StatusOr<std::string> KeyFromText(const CommonFlags& flags, const std::string& text) {
  return flags.hex ? FromHex(text) : Unescape(text);
}

std::string KeyToText(const CommonFlags& flags, std::string_view key) {
  return flags.hex ? ToHex(key) : Escape(key);
}

absl::Status CheckKeyMayChange(const CommonFlags& flags, std::string_view key) {
  if (flags.system || key.empty() || key.front() != kFirstSystemByte) return absl::OkStatus();
  return WithHint(
      InvalidArgumentError("key {} begins with byte FF: such keys belong to the system",
                           KeyToText(flags, key)),
      "use --redis to change a Redis key, or --system to change the key without checks");
}

absl::Status CheckIsUsersOwn(const std::string& workdir) {
  Options options;
  options.directory = workdir;
  options.memory_bytes = kMemoryBytes;
  const absl::Status status = CheckIsNoClusters(options);
  if (status.ok()) return status;
  return WithHint(status,
                  "change the key in the running cluster, with `nokv kv` or through `nokv-redis`");
}

void PutValue(nlohmann::ordered_json& object, const CommonFlags& flags, std::string_view name,
              std::string_view bytes) {
  const std::string key(name);
  const std::string encoding_key = key + "_encoding";
  if (flags.hex) {
    object[key] = ToHex(bytes);
    object[encoding_key] = "hex";
  } else if (IsUtf8(bytes)) {
    object[key] = std::string(bytes);
    object[encoding_key] = "utf8";
  } else {
    object[key] = absl::Base64Escape(AbslView(bytes));
    object[encoding_key] = "base64";
  }
}

absl::Status WithHint(const absl::Status& status, std::string_view hint) {
  return absl::Status(status.code(),
                      AbslView(fmt::format("{}\n{}", StdView(status.message()), hint)));
}

absl::Status WithDaemonHint(const absl::Status& status, std::string_view if_taken,
                            std::string_view if_damaged) {
  if (StdView(status.message()).find('\n') != std::string_view::npos) return status;
  switch (status.code()) {
    case absl::StatusCode::kNotFound:
      return WithHint(status, "create the parent directory first, or choose another --workdir");
    case absl::StatusCode::kAlreadyExists:
      return WithHint(status, "--workdir must be a directory, but this path is a file");
    case absl::StatusCode::kPermissionDenied:
      return WithHint(
          status, "run as a user who may read and write this path, or choose another --workdir");
    case absl::StatusCode::kFailedPrecondition:
      if (StdView(status.message()).find("belongs to cluster") != std::string_view::npos) {
        return WithHint(status,
                        "check --workdir, and the cluster ID in the flags and the topology file");
      }
      return WithHint(status, if_taken);
    case absl::StatusCode::kDataLoss:
      return WithHint(status, if_damaged);
    case absl::StatusCode::kUnimplemented:
      return WithHint(status,
                      "use the version of `nokv` that wrote the directory, or a newer version");
    case absl::StatusCode::kResourceExhausted:
      return WithHint(status, "free some disk space, then start again");
    default:
      return status;
  }
}

}  // namespace nokv::cli
