#include "cmd/nokv/users/user_command.h"

#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/copy_source.h"
#include "gateway/backend/embedded_user_store.h"
#include "ops/backup/online_copy/checkpoint_socket.h"
#include "ops/backup/online_copy/users_socket.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <utility>

namespace nokv::cli {
namespace {

absl::Status WithUsersOfGateway(vfs::FileDescriptor socket, const UsersAction& act) {
  absl::Status status = act(*online_copy::NewGatewayUserStore(std::move(socket)));
  if (absl::IsUnimplemented(status)) {
    return WithHint(status, "the running nokv-redis is older than `nokv`; upgrade it first");
  }
  if (!absl::IsUnavailable(status)) return status;
  return WithHint(status, "try again; `nokv user list` shows whether a change was made");
}

absl::StatusOr<std::unique_ptr<DB>> OpenForUsers(const std::string& workdir, UsersUse use) {
  if (const absl::Status own = CheckIsUsersOwn(workdir); !own.ok()) {
    return WithHint(FirstLineOf(own), "PD has the users of a cluster: use --pd-addr or --config");
  }
  if (use == UsersUse::kRead) return OpenReadOnly(workdir);
  if (!BelongsToThisUser(workdir)) {
    return WithHint(PermissionDeniedError("{} belongs to another user of this machine", workdir),
                    "run this command as that user, so that new files belong to it too");
  }
  return OpenWritable(workdir, use == UsersUse::kCreate ? IfMissing::kCreate : IfMissing::kFail);
}

absl::Status WithUsersOfDirectory(const std::string& workdir, UsersUse use,
                                  const UsersAction& act) {
  absl::StatusOr<vfs::FileDescriptor> socket = online_copy::ConnectTo(workdir);
  if (socket.ok()) return WithUsersOfGateway(*std::move(socket), act);
  const absl::StatusOr<std::unique_ptr<DB>> db = OpenForUsers(workdir, use);
  if (IsLockedOut(db.status())) {
    return WithHint(FirstLineOf(db.status()),
                    absl::IsPermissionDenied(socket.status())
                        ? "run this command as the user of nokv-redis, or as root"
                        : "wait until nokv-redis is ready, or stop the process");
  }
  RETURN_IF_ERROR(db.status());
  users::Directory directory;
  ASSIGN_OR_RETURN(const std::unique_ptr<users::UserStore> store,
                   backend::OpenEmbeddedUserStore(**db, directory));
  return act(*store);
}

}  // namespace

CLI::App& AddUsersCommand(CLI::App& app, Action& chosen, const std::shared_ptr<UserFlags>& flags,
                          const CommandText& text, absl::Status (*run)(const UserFlags&)) {
  CLI::App& command = AddBareCommand(
      app, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  CLI::Option* const workdir =
      command
          .add_option("--workdir", flags->workdir,
                      "Directory of an embedded database; its gateway may be running")
          ->type_name("DIR");
  command
      .add_option("--pd-addr", flags->pd_address,
                  "For a cluster: addresses of members of its placement driver (PD). Default "
                  "without another target: $NOKV_PD_ADDR")
      ->excludes(workdir)
      ->type_name("HOST:PORT[,...]");
  command.add_option("--config", flags->config, "For a cluster: its topology file")
      ->excludes(workdir)
      ->type_name("FILE");
  command
      .add_option("--scope", flags->scope,
                  "Which addresses of the topology file to use: host or docker")
      ->capture_default_str()
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("SCOPE");
  command.add_option("--timeout", flags->timeout, "Timeout for a reply from PD")
      ->capture_default_str()
      ->type_name("TIME");
  AddJsonFlag(command, *flags);
  AddCredentialFlags(command, flags->credentials);
  return command;
}

absl::Status WithUsers(const UserFlags& flags, UsersUse use, const UsersAction& act) {
  if (!flags.workdir.empty()) return WithUsersOfDirectory(flags.workdir, use, act);
  if (!flags.pd_address.empty() || !flags.config.empty()) return WithClusterUsers(flags, act);
  return WithHint(InvalidArgumentError("--workdir, --pd-addr or --config is required"),
                  "name an embedded database with --workdir, or a cluster with one of the others");
}

void PrintWithNotes(const UserFlags& flags, std::string_view text, nlohmann::ordered_json result,
                    const Notes& notes) {
  if (flags.json) {
    result["notes"] = notes;
    return PrintLine(JsonText(result));
  }
  PrintLine(text);
  std::fflush(stdout);  // If both outputs go to one terminal, this keeps their lines in order.
  for (const std::string& note : notes) std::fputs(fmt::format("nokv: {}\n", note).c_str(), stderr);
}

}  // namespace nokv::cli
