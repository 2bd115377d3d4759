// `nokv import`: its flags, and the report of unsupported content.
#include "cmd/nokv/transfer/import.h"

#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "engine/vfs/file_system.h"
#include "ops/text/text.h"
#include "ops/topology/topology.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <optional>
#include <sys/stat.h>
#include <unistd.h>

namespace nokv::cli {
namespace {

using backup::Unsupported;

constexpr size_t kUnsupportedKeysShown = 5;

// The command line as it was typed.
struct ImportWords : ImportFlags {
  std::string config;
  std::string scope = "host";
  std::string unsupported_list;
};

// Returns one line for each kind. Each begins with a newline and `indent`.
std::string UnsupportedLines(const Unsupported& unsupported, std::string_view indent) {
  std::string text;
  for (const auto& [what, kind] : unsupported.kinds()) {
    text += fmt::format("\n{}{}", indent, Escape(what));
    const size_t shown = std::min(kind.first_keys.size(), kUnsupportedKeysShown);
    for (size_t i = 0; i < shown; ++i) {
      const Unsupported::Key& key = kind.first_keys[i];
      text += fmt::format("{} \"{}\"", i == 0 ? ":" : ",", Escape(key.name));
      if (key.database != 0) text += fmt::format(" in database {}", key.database);
    }
    if (shown > 0 && kind.count > shown) text += fmt::format(" and {} more", kind.count - shown);
  }
  return text;
}

std::string StagingOfCluster(std::string_view pd_address) {
  std::string name(pd_address.substr(0, std::min<size_t>(pd_address.find(','), 100)));
  const auto is_unusual = [](unsigned char c) { return std::isalnum(c) == 0 && c != '.'; };
  std::replace_if(name.begin(), name.end(), is_unusual, '-');
  return "./nokv-import-" + name;
}

absl::StatusOr<ImportFlags> CompleteImportFlags(const ImportWords& words) {
  ImportFlags flags = words;
  if (flags.rdb.empty() && flags.from.empty()) {
    return WithHint(InvalidArgumentError("the source is missing"),
                    "add --rdb FILE or --from redis://HOST:PORT");
  }
  if (std::count(flags.rdb.begin(), flags.rdb.end(), "-") > 1) {
    return InvalidArgumentError("--rdb can read only one file from stdin");
  }
  if (!words.config.empty()) {
    ASSIGN_OR_RETURN(const config::Topology topology,
                     config::LoadFile(vfs::PosixFileSystem(), words.config));
    flags.pd_address = topology.PdAddresses(words.scope == "docker" ? config::Scope::kDocker
                                                                    : config::Scope::kHost);
  }
  if (flags.workdir.empty() && flags.pd_address.empty()) {
    return WithHint(InvalidArgumentError("the target is missing"),
                    "add --workdir DIR, or --pd-addr HOST:PORT or --config FILE for a cluster");
  }
  if (!flags.pd_address.empty()) {
    ASSIGN_OR_RETURN(flags.cluster_credentials, CredentialsOf(words.credentials, words.config));
  }
  if (flags.workdir.empty() && flags.staging.empty()) {
    flags.staging = StagingOfCluster(flags.pd_address);
  }
  return flags;
}

absl::Status ReportUnsupported(const ImportWords& words, const Unsupported& unsupported,
                               const absl::Status& status) {
  if (unsupported.count() == 0) return status;
  if (words.skips_unsupported) {
    // With --from, content is named only for a finished target, which may still lack late writes.
    if (words.json || (!status.ok() && words.from.empty())) return status;
    const std::string lines = UnsupportedLines(unsupported, "  ");
    std::fflush(stdout);
    std::fputs(fmt::format("left out, because NoKV doesn't support it:{}\n", lines).c_str(),
               stderr);
    return status;
  }
  if (!absl::IsFailedPrecondition(status)) return status;
  const std::string_view message = StdView(status.message());
  const std::string_view error = message.substr(0, message.find('\n'));
  if (words.json) {
    nlohmann::ordered_json result = {{"error", error}};
    PutUnsupported(result, unsupported);
    PrintLine(JsonText(result, words.from.empty() ? 2 : -1));  // --from prints lines.
  }
  return WithHint(FailedPreconditionError("{}{}", message, UnsupportedLines(unsupported, "  ")),
                  "--skip-unsupported imports the rest; --list-unsupported FILE names all keys");
}

bool AreTheSameFile(const std::string& a, const std::string& b) {
  using FileInfo = struct stat;
  FileInfo first{};
  FileInfo second{};
  return ::stat(a.c_str(), &first) == 0 && ::stat(b.c_str(), &second) == 0 &&
         first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

using ListFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

// Returns null if the user wants no list.
absl::StatusOr<ListFile> OpenUnsupportedList(const ImportWords& words) {
  const std::string& path = words.unsupported_list;
  if (path.empty()) return ListFile(nullptr, std::fclose);
  for (const std::string& rdb : words.rdb) {
    if (!AreTheSameFile(path, rdb == "-" ? "/dev/stdin" : rdb)) continue;
    return InvalidArgumentError("--list-unsupported would overwrite the RDB file {}", path);
  }
  ListFile file(std::fopen(path.c_str(), "we"), std::fclose);
  if (file == nullptr) return ErrnoStatus(errno, "create", path);
  return file;
}

absl::Status RunImport(const ImportWords& words) {
  ASSIGN_OR_RETURN(const ImportFlags flags, CompleteImportFlags(words));
  ASSIGN_OR_RETURN(const ListFile list, OpenUnsupportedList(words));
  Unsupported unsupported([&](std::string_view what, const std::optional<Unsupported::Key>& key) {
    if (list == nullptr) return;
    const std::string place = key ? fmt::format("{}\t{}", key->database, Escape(key->name)) : "\t";
    std::fputs(fmt::format("{}\t{}\n", place, Escape(what)).c_str(), list.get());
  });
  vfs::FileSystem& files = vfs::PosixFileSystem();
  // An interrupted run has created such a directory, so this one removes it when it is empty.
  const bool has_old_staging =
      flags.staging != words.staging && files.Exists(vfs::JoinPath(flags.staging, "incomplete"));
  const absl::Status status = flags.rdb.empty() ? ImportFromServer(flags, &unsupported)
                                                : ImportFromFile(flags, &unsupported);
  if (has_old_staging) ::rmdir(flags.staging.c_str());
  RETURN_IF_ERROR(ReportUnsupported(words, unsupported, status));
  if (list == nullptr || (std::fflush(list.get()) == 0 && std::ferror(list.get()) == 0)) {
    return absl::OkStatus();
  }
  return InternalError("the import is complete, but {} could not be written",
                       words.unsupported_list);
}

void AddImportSources(CLI::App& command, ImportWords& words) {
  CLI::Option* const rdb =
      command
          .add_option("--rdb", words.rdb,
                      "RDB files of Redis or Valkey, one for each master; - for stdin")
          ->take_all()
          ->type_name("FILE");
  CLI::Option* const from = command
                                .add_option("--from", words.from,
                                            "Running Redis or Valkey, or any node of their "
                                            "cluster: redis://[[USER]:PASSWORD@]HOST[:PORT], or "
                                            "rediss:// for TLS")
                                ->type_name("URL")
                                ->excludes(rdb);
  const auto add_file = [&](const std::string& name, std::string& path, const std::string& help) {
    return command.add_option(name, path, help)->type_name("FILE")->needs(from);
  };
  add_file("--from-tls-ca", words.from_tls_ca,
           "CA of the source's certificate. Default: those of the system");
  CLI::Option* const cert =
      add_file("--from-tls-cert", words.from_tls_cert, "Certificate to show to the source");
  cert->needs(
      add_file("--from-tls-key", words.from_tls_key, "Key of --from-tls-cert")->needs(cert));
  command.add_flag("--follow", words.follows, "After the copy, apply the server's further changes")
      ->needs(from);
  command.add_flag("--scan", words.scans, "Copy with SCAN and DUMP, without trying replication")
      ->needs(from)
      ->excludes("--follow");
  command
      .add_flag(
          "--finish", words.finishes,
          "Complete an interrupted import of a server that is gone, with the data that it has")
      ->needs(from);
}

void AddImportTargets(CLI::App& command, ImportWords& words) {
  CLI::Option* const workdir =
      command.add_option("--workdir", words.workdir, "Directory for the database; empty or absent")
          ->type_name("DIR");
  CLI::Option* const pd = command
                              .add_option("--pd-addr", words.pd_address,
                                          "Placement driver (PD) of an empty cluster. Default "
                                          "without another target: $NOKV_PD_ADDR")
                              ->type_name("HOST:PORT[,...]")
                              ->excludes(workdir);
  command.add_option("--config", words.config, "Topology file of an empty cluster")
      ->type_name("FILE")
      ->excludes(workdir)
      ->excludes(pd);
  command
      .add_option("--scope", words.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("SCOPE");
  command
      .add_option("--staging", words.staging,
                  "For a cluster: directory with space for a temporary copy of the data. "
                  "Default: ./nokv-import-HOST-PORT")
      ->type_name("DIR")
      ->excludes(workdir);
  command.add_flag("--start-over", words.starts_over,
                   "Discard what an unfinished import or restore of other data has written");
}

}  // namespace

void PutUnsupported(nlohmann::ordered_json& result, const Unsupported& unsupported) {
  nlohmann::ordered_json kinds = nlohmann::ordered_json::array();
  for (const auto& [what, kind] : unsupported.kinds()) {
    nlohmann::ordered_json keys = nlohmann::ordered_json::array();
    for (const Unsupported::Key& key : kind.first_keys) {
      keys.push_back({{"database", key.database}, {"key", Escape(key.name)}});
    }
    kinds.push_back({{"what", what}, {"count", kind.count}, {"first_keys", std::move(keys)}});
  }
  result["unsupported"] = std::move(kinds);
}

void AddImport(CLI::App& app, Action& chosen) {
  const auto words = std::make_shared<ImportWords>();
  CLI::App& command = AddBareCommand(
      app,
      {.name = "import",
       .description = "Copy the data of Redis into a new database or an empty cluster",
       .example = "nokv import --rdb dump.rdb --workdir ./nokv-data"},
      [words, &chosen] { chosen = [words] { return RunImport(*words); }; });
  AddImportSources(command, *words);
  AddImportTargets(command, *words);
  command.add_flag("--skip-unsupported", words->skips_unsupported,
                   "Leave out content that NoKV doesn't support, instead of failing");
  command
      .add_option("--list-unsupported", words->unsupported_list,
                  "Write all keys with such content to this file")
      ->type_name("FILE");
  AddRateFlag(command, words->bytes_per_second);
  AddJsonFlag(command, *words);
  AddCredentialFlags(command, words->credentials);
}

}  // namespace nokv::cli
