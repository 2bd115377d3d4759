// `nokv auth`: enables and disables authentication.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/users/user_command.h"
#include "engine/vfs/file_system.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <memory>
#include <string>
#include <sys/stat.h>
#include <vector>

namespace nokv::cli {
namespace {

bool MayOthersRead(const std::string& workdir) {
  using FileInfo = struct stat;
  FileInfo directory{};
  FileInfo file{};
  return ::stat(workdir.c_str(), &directory) == 0 && (directory.st_mode & S_IXOTH) != 0 &&
         ::stat(vfs::JoinPath(workdir, "CURRENT").c_str(), &file) == 0 &&
         (file.st_mode & S_IROTH) != 0;
}

Notes NotesWhileChecking(const UserFlags& flags, const users::UserSet& all) {
  Notes notes;
  if (!HasAdministratorWithPassword(all)) notes.emplace_back(kOnlyCertificatesNote);
  size_t locked_out = 0;
  for (const auto& [name, account] : all.accounts()) {
    if (account->user.is_enabled && account->user.needs_no_password) ++locked_out;
  }
  if (locked_out > 0) {
    notes.push_back(fmt::format("Redis's `nopass` admits no client; {} it",
                                Counted(locked_out, "user has", "users have")));
  }
  if (!flags.workdir.empty() && MayOthersRead(flags.workdir)) {
    notes.push_back(fmt::format(
        "other users of this machine may be able to read the files; run `chmod o-rwx {}`",
        Escape(flags.workdir)));
  }
  return notes;
}

absl::Status SwitchChecking(const UserFlags& flags, bool is_on) {
  bool is_changed = false;
  Notes notes;
  const auto edit = [&](const users::UserSet& all) -> absl::StatusOr<users::Change> {
    if (is_on && AdministratorsOf(all).empty()) {
      return WithHint(FailedPreconditionError("authentication needs an enabled administrator"),
                      "add one with `nokv user add NAME --admin`, or make a user one with `nokv "
                      "user grant NAME admin`");
    }
    if (is_on) notes = NotesWhileChecking(flags, all);
    is_changed = all.is_checking() != is_on;
    return is_changed ? users::Change{.is_checking = is_on} : users::Change();
  };
  RETURN_IF_ERROR(WithUsers(flags, UsersUse::kChange,
                            [&](users::UserStore& store) { return users::Edit(store, edit); }));
  const char* text = is_on ? "authentication is enabled: clients need a password or a certificate"
                           : "authentication is disabled: only Redis's rules still apply";
  if (!is_changed)
    text = is_on ? "authentication is already enabled" : "authentication is already disabled";
  PrintWithNotes(flags, text, {{"is_checking", is_on}, {"is_changed", is_changed}}, notes);
  return absl::OkStatus();
}

absl::Status EnableChecking(const UserFlags& flags) { return SwitchChecking(flags, true); }

absl::Status DisableChecking(const UserFlags& flags) { return SwitchChecking(flags, false); }

absl::Status ShowChecking(const UserFlags& flags) {
  return WithUsers(flags, UsersUse::kRead, [&](users::UserStore& store) -> absl::Status {
    ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> all, store.Read());
    std::vector<std::string> names = AdministratorsOf(*all);
    for (std::string& name : names) name = Escape(name);
    const std::string text = fmt::format(
        "authentication is {}; {}; administrators: {}", all->is_checking() ? "enabled" : "disabled",
        Counted(all->accounts().size(), "user", "users"),
        names.empty() ? std::string("none") : fmt::format("{}", fmt::join(names, ", ")));
    PrintWithNotes(flags, text,
                   {{"is_checking", all->is_checking()},
                    {"users", all->accounts().size()},
                    {"administrators", names}},
                   all->is_checking() ? NotesWhileChecking(flags, *all) : Notes());
    return absl::OkStatus();
  });
}

}  // namespace

void AddAuth(CLI::App& app, Action& chosen) {
  CLI::App& auth = *app.add_subcommand("auth", "Enable or disable authentication");
  auth.require_subcommand(1);
  const auto flags = std::make_shared<UserFlags>();
  AddUsersCommand(auth, chosen, flags,
                  {.name = "enable",
                   .description = "Require authentication. Needs an administrator, and in a "
                                  "cluster that all stores and members of PD require TLS",
                   .example = "nokv auth enable --pd-addr 127.0.0.1:2379 --tls-ca certs/ca.pem"},
                  EnableChecking);
  AddUsersCommand(auth, chosen, flags,
                  {.name = "disable",
                   .description = "Disable authentication; the users stay",
                   .example = "nokv auth disable --config topology.json --user root"},
                  DisableChecking);
  AddUsersCommand(auth, chosen, flags,
                  {.name = "status",
                   .description = "Show whether authentication is enabled, and the administrators",
                   .example = "nokv auth status --workdir ./nokv-data"},
                  ShowChecking);
}

}  // namespace nokv::cli
