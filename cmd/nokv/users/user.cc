// `nokv user`: adds, lists, changes and removes users.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/users/user_command.h"
#include "engine/vfs/file_system.h"
#include "lib/auth/authn/passwords.h"
#include "ops/daemon/password_source.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

// Redis clients that name no user authenticate as this one. It exists even if it is not stored.
constexpr std::string_view kRedisDefaultUser = "default";

nlohmann::ordered_json UserJson(const UserFlags& flags, const users::User& user) {
  nlohmann::ordered_json grants = nlohmann::ordered_json::array();
  for (const users::Grant& grant : user.grants) {
    grants.push_back({{"prefix", KeyToText(flags, grant.prefix)},
                      {"may_read", grant.may_read},
                      {"may_write", grant.may_write}});
  }
  return {{"name", Escape(user.name)},
          {"is_enabled", user.is_enabled},
          {"is_administrator", user.is_administrator},
          {"passwords", user.passwords.hashes.size()},
          {"needs_no_password", user.needs_no_password},
          {"grants", std::move(grants)},
          {"redis_rules", Escape(user.redis_rules)}};
}

std::string PermissionsText(const UserFlags& flags, const users::User& user) {
  std::vector<std::string> parts;
  if (user.is_administrator) parts.emplace_back("admin");
  for (const users::Grant& grant : user.grants) parts.push_back(GrantText(grant, flags.hex));
  if (!user.redis_rules.empty()) parts.push_back("in Redis: " + Escape(user.redis_rules));
  return parts.empty() ? "none" : fmt::format("{}", fmt::join(parts, ", "));
}

// Returns the name as Quoted() does, but never cut.
std::string NameText(std::string_view name) { return fmt::format("\"{}\"", Escape(name)); }

// Reads the new password once, when it is first needed.
class NewPassword {
 public:
  explicit NewPassword(const UserFlags& flags) : flags_(flags) {}

  // A stopped database should neither be created nor stay locked because of a prompt. A cluster is
  // asked first, so that nobody types a password for a command that will be refused.
  absl::Status ReadIfEmbedded() {
    if (flags_.workdir.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(Read());
    return password_ && !vfs::PosixFileSystem().Exists(flags_.workdir) ? password_->flaw
                                                                       : absl::OkStatus();
  }

  absl::Status AddTo(users::Passwords& passwords) {
    RETURN_IF_ERROR(Read());
    if (!password_) return absl::OkStatus();
    RETURN_IF_ERROR(password_->flaw);
    return users::AddPassword(passwords, password_->text);
  }

  // A new salt disconnects the user's Redis clients. So the salt stays if the password is one of
  // the present ones, as at the end of a rotation. Such a password may have a flaw: the Helm chart
  // sets it again at each upgrade.
  absl::Status Replace(users::Passwords& passwords) {
    RETURN_IF_ERROR(Read());
    if (password_ && !passwords.hashes.empty()) {
      users::Passwords only{.cost = passwords.cost, .salt = passwords.salt};
      RETURN_IF_ERROR(users::AddPassword(only, password_->text));
      if (users::HasHash(passwords, only.hashes.front())) {
        passwords = std::move(only);
        return absl::OkStatus();
      }
    }
    passwords = {};
    return AddTo(passwords);
  }

 private:
  absl::Status Read() {
    if (flags_.has_no_password || password_) return absl::OkStatus();
    ASSIGN_OR_RETURN(password_, daemon::ReadPasswordToSet({.file = flags_.new_password_file,
                                                           .variable = "NOKV_NEW_PASSWORD",
                                                           .prompt = "New password",
                                                           .asks_twice = true}));
    if (password_) return absl::OkStatus();
    return WithHint(InvalidArgumentError("the new password is missing"),
                    "add --new-password-file FILE, set NOKV_NEW_PASSWORD, or run the command in a "
                    "terminal; a user with a certificate can have --no-password");
  }

  const UserFlags& flags_;
  std::optional<daemon::PasswordToSet> password_;
};

struct UserOutcome {
  std::optional<users::User> user = {};  // Unset if it is removed.
  bool is_changed = false;
  Notes notes = {};
};

// Gets the present user, or nothing. It may run again if somebody else changes the users.
using UserEdit = std::function<absl::Status(std::optional<users::User>& user)>;

absl::StatusOr<UserOutcome> EditUser(const UserFlags& flags, const std::string& name, UsersUse use,
                                     const UserEdit& edit_user) {
  UserOutcome outcome;
  const auto edit = [&](const users::UserSet& all) -> absl::StatusOr<users::Change> {
    const std::shared_ptr<const users::Account> before = all.Find(name);
    if (before == nullptr && use != UsersUse::kCreate) {
      return WithHint(NotFoundError("the user {} does not exist", NameText(name)),
                      "`nokv user list` shows the users, and `nokv user add` adds one");
    }
    outcome = {};
    if (before != nullptr) outcome.user = before->user;
    RETURN_IF_ERROR(edit_user(outcome.user));
    outcome.is_changed = before == nullptr || outcome.user != before->user;
    if (!outcome.is_changed) return users::Change();
    const users::Change change = outcome.user ? users::Change{.users = {*outcome.user}}
                                              : users::Change{.removed_names = {name}};
    const absl::StatusOr<users::UserSet> after = all.With(change, all.version());
    if (absl::IsFailedPrecondition(after.status())) {
      return WithHint(
          FailedPreconditionError("{} is the last administrator, and authentication is enabled",
                                  NameText(name)),
          "first add another one with `nokv user add NAME --admin`");
    }
    RETURN_IF_ERROR(after.status());
    if (all.is_checking() && !HasAdministratorWithPassword(*after) &&
        HasAdministratorWithPassword(all)) {
      outcome.notes.emplace_back(kOnlyCertificatesNote);
    }
    return change;
  };
  RETURN_IF_ERROR(
      WithUsers(flags, use, [&](users::UserStore& store) { return users::Edit(store, edit); }));
  return outcome;
}

void PrintOutcome(const UserFlags& flags, std::string_view text, const UserOutcome& outcome) {
  nlohmann::ordered_json result = {{"user", nullptr}, {"is_changed", outcome.is_changed}};
  if (outcome.user) result["user"] = UserJson(flags, *outcome.user);
  PrintWithNotes(flags, text, std::move(result), outcome.notes);
}

absl::Status RunUserAdd(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string name, Unescape(flags.name));
  RETURN_IF_ERROR(CheckNewUserName(name));
  NewPassword password(flags);
  RETURN_IF_ERROR(password.ReadIfEmbedded());
  bool has_existed = false;
  const auto add = [&](std::optional<users::User>& user) {
    has_existed = user.has_value();
    if (user && flags.may_update) {
      user->is_administrator |= flags.is_administrator;
      user->needs_no_password = false;
      return password.Replace(user->passwords);
    }
    if (user) {
      return WithHint(AlreadyExistsError("the user {} exists already", NameText(name)),
                      "`nokv user passwd` and `nokv user grant` change it");
    }
    user = users::User{.name = name, .is_administrator = flags.is_administrator};
    return password.AddTo(user->passwords);
  };
  ASSIGN_OR_RETURN(UserOutcome outcome, EditUser(flags, name, UsersUse::kCreate, add));
  if (has_existed) {
    const char* const verb = outcome.is_changed ? "updated" : "nothing changes for";
    PrintOutcome(flags, fmt::format("{} the user {}", verb, NameText(name)), outcome);
    return absl::OkStatus();
  }
  if (name == kRedisDefaultUser) {
    outcome.notes.emplace_back(
        "this replaces Redis's default user at once: clients that name no user need its password, "
        "and have only its permissions; `nokv user remove default` undoes this");
  }
  PrintOutcome(flags,
               fmt::format("added the {} {}{}", flags.is_administrator ? "administrator" : "user",
                           NameText(name), flags.has_no_password ? ", without a password" : ""),
               outcome);
  return absl::OkStatus();
}

absl::Status RunUserPasswd(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string name, Unescape(flags.name));
  NewPassword password(flags);
  RETURN_IF_ERROR(password.ReadIfEmbedded());
  const auto change = [&](std::optional<users::User>& user) {
    user->needs_no_password = false;
    return flags.keeps_old ? password.AddTo(user->passwords) : password.Replace(user->passwords);
  };
  ASSIGN_OR_RETURN(UserOutcome outcome, EditUser(flags, name, UsersUse::kChange, change));
  const users::User& user = outcome.user.value();
  if (!user.is_enabled) {
    outcome.notes.emplace_back("the user is disabled; `ACL SETUSER NAME on` in Redis enables it");
  }
  const size_t count = user.passwords.hashes.size();
  PrintOutcome(
      flags,
      count == 1 && !flags.keeps_old
          ? fmt::format("changed the password of {}", NameText(name))
          : fmt::format("{} has {}", NameText(name), Counted(count, "password", "passwords")),
      outcome);
  return absl::OkStatus();
}

absl::Status RunUserRemove(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string name, Unescape(flags.name));
  const auto remove = [](std::optional<users::User>& user) {
    user.reset();
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(UserOutcome outcome, EditUser(flags, name, UsersUse::kChange, remove));
  if (name == kRedisDefaultUser) {
    outcome.notes.emplace_back(
        "Redis's own default user is back, and may use all keys; it needs no password unless "
        "authentication is enabled or the gateway has --requirepass");
  }
  PrintOutcome(flags, "removed the user " + NameText(name), outcome);
  return absl::OkStatus();
}

// Returns nothing for the permission `admin`.
absl::StatusOr<std::optional<users::Grant>> GrantOfFlags(const UserFlags& flags) {
  if (flags.permission == "admin") {
    if (!flags.prefix) return std::nullopt;
    return WithHint(InvalidArgumentError("the permission admin takes no prefix"),
                    "an administrator may use all keys; for fewer, grant readwrite");
  }
  if (!flags.prefix) {
    return WithHint(InvalidArgumentError("the prefix is missing"),
                    "add the beginning of the keys, or '' for all keys");
  }
  ASSIGN_OR_RETURN(std::string prefix, KeyFromText(flags, *flags.prefix));
  if (prefix.starts_with('\xff')) {
    return WithHint(InvalidArgumentError("keys that begin with byte FF belong to the system"),
                    "for Redis keys, give the prefix as Redis clients write it");
  }
  return users::Grant{.prefix = std::move(prefix),
                      .may_read = flags.permission != "write",
                      .may_write = flags.permission != "read"};
}

void PrintPermissions(const UserFlags& flags, const UserOutcome& outcome) {
  PrintOutcome(flags,
               fmt::format("permissions of {}: {}", NameText(outcome.user->name),
                           PermissionsText(flags, *outcome.user)),
               outcome);
}

absl::Status RunUserGrant(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string name, Unescape(flags.name));
  ASSIGN_OR_RETURN(const std::optional<users::Grant> grant, GrantOfFlags(flags));
  if (grant && flags.prefix->ends_with('*')) {
    return WithHint(
        InvalidArgumentError("the prefix ends with *, but a prefix is no pattern"),
        R"(leave the * out ('' is for all keys); if the keys really have it, write \x2a)");
  }
  const auto add = [&](std::optional<users::User>& user) {
    if (grant) {
      AddGrant(*user, *grant);
    } else {
      user->is_administrator = true;
    }
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const UserOutcome outcome, EditUser(flags, name, UsersUse::kChange, add));
  PrintPermissions(flags, outcome);
  return absl::OkStatus();
}

// This is an error, so that a script with a mistyped prefix doesn't take the keys for closed.
absl::Status NothingRevokedError(const UserFlags& flags, const std::optional<users::Grant>& grant,
                                 const UserOutcome& outcome) {
  Notes hints = outcome.notes;
  if (grant && grant->prefix.ends_with('*')) hints.emplace_back("a prefix is no pattern");
  hints.emplace_back("`nokv user list` shows the grants; give one of their prefixes exactly");
  return NotFoundError("nothing was revoked, because {} has no grant {}\n{}",
                       NameText(outcome.user->name), grant ? GrantText(*grant, flags.hex) : "admin",
                       fmt::join(hints, "\n"));
}

absl::Status RunUserRevoke(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string name, Unescape(flags.name));
  ASSIGN_OR_RETURN(const std::optional<users::Grant> grant, GrantOfFlags(flags));
  const auto remove = [&](std::optional<users::User>& user) {
    if (grant) {
      RemoveGrant(*user, *grant);
    } else {
      user->is_administrator = false;
    }
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(UserOutcome outcome, EditUser(flags, name, UsersUse::kChange, remove));
  if (grant) {
    const Notes remaining = NotesAfterRevoke(*outcome.user, *grant, flags.hex);
    outcome.notes.insert(outcome.notes.end(), remaining.begin(), remaining.end());
  }
  if (!outcome.is_changed) return NothingRevokedError(flags, grant, outcome);
  PrintPermissions(flags, outcome);
  return absl::OkStatus();
}

void PrintUsers(const UserFlags& flags, const users::UserSet& all) {
  if (flags.json) {
    nlohmann::ordered_json list = nlohmann::ordered_json::array();
    for (const auto& [name, account] : all.accounts()) {
      list.push_back(UserJson(flags, account->user));
    }
    return PrintLine(JsonText({{"is_checking", all.is_checking()}, {"users", std::move(list)}}));
  }
  if (all.accounts().empty()) return PrintLine("no users");
  TextTable table({{"NAME", Align::kLeft},
                   {"STATE", Align::kLeft},
                   {"PASSWORDS", Align::kRight},
                   {"PERMISSIONS", Align::kLeft}});
  for (const auto& [name, account] : all.accounts()) {
    const users::User& user = account->user;
    table.AddRow({Escape(name), user.is_enabled ? "on" : "off",
                  user.needs_no_password ? "nopass" : std::to_string(user.passwords.hashes.size()),
                  PermissionsText(flags, user)});
  }
  Print(table.ToString());
  if (!all.is_checking()) PrintLine("authentication is disabled: `nokv auth enable` turns it on");
}

absl::Status RunUserList(const UserFlags& flags) {
  return WithUsers(flags, UsersUse::kRead, [&](users::UserStore& store) -> absl::Status {
    ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> all, store.Read());
    PrintUsers(flags, *all);
    return absl::OkStatus();
  });
}

CLI::App& WithUserName(CLI::App& command, UserFlags& flags) {
  command.add_option("name", flags.name, "Name of the user")->required()->type_name("");
  return command;
}

// Returns the flag --no-password.
CLI::Option* AddNewPasswordFlags(CLI::App& command, UserFlags& flags) {
  CLI::Option* const file = command
                                .add_option("--new-password-file", flags.new_password_file,
                                            "File with the new password; - for stdin. Default: the "
                                            "password in $NOKV_NEW_PASSWORD, else a prompt")
                                ->type_name("FILE");
  return command
      .add_flag("--no-password", flags.has_no_password,
                "The user authenticates only with a certificate")
      ->excludes(file);
}

void AddHexPrefixFlag(CLI::App& command, UserFlags& flags) {
  command.add_flag("--hex", flags.hex, "Read and print prefixes as hex digits");
}

void AddPermissionArguments(CLI::App& command, UserFlags& flags) {
  WithUserName(command, flags)
      .add_option("permission", flags.permission, "Permission")
      ->required()
      ->check(CLI::IsMember({"read", "write", "readwrite", "admin"}))
      ->type_name("");
  // CLI11 would store the empty text in an optional as no value.
  command
      .add_option_function<std::string>(
          "prefix", [&flags](const std::string& text) { flags.prefix = text; },
          R"(Beginning of the keys, or '' for all; not for admin. Write \xHH for any byte)")
      ->type_name("");
  AddHexPrefixFlag(command, flags);
}

}  // namespace

void AddUser(CLI::App& app, Action& chosen) {
  CLI::App& user = *app.add_subcommand("user", "Add, list, change and remove users");
  user.require_subcommand(1);
  const auto flags = std::make_shared<UserFlags>();
  const auto command = [&](const CommandText& text, auto run) -> CLI::App& {
    return AddUsersCommand(user, chosen, flags, text, run);
  };
  CLI::App& add = command({.name = "add",
                           .description = "Add a user. It has no permissions unless it is an "
                                          "administrator",
                           .example = "nokv user add --workdir ./nokv-data root --admin"},
                          RunUserAdd);
  WithUserName(add, *flags)
      .add_flag("--admin", flags->is_administrator,
                "The user may use all keys, and manage the cluster and its users");
  add.add_flag("--update", flags->may_update,
               "If the user exists, replace its passwords instead of failing. It keeps its "
               "permissions");
  AddNewPasswordFlags(add, *flags);
  CLI::App& from_file = command(
      {.name = "import",
       .description = "Add the users of a Redis or Valkey server, with their passwords and rules",
       .example = "nokv user import --workdir ./nokv-data users.acl"},
      RunUserImport);
  from_file
      .add_option("file", flags->acl_file, "An ACL file, or the output of `redis-cli ACL LIST`")
      ->required()
      ->type_name("");
  from_file.add_flag(
      "--update", flags->may_update,
      "If a user exists, replace it instead of failing. It loses its grants and administration");
  AddHexPrefixFlag(command({.name = "list",
                            .description = "Show the users and their permissions",
                            .example = "nokv user list --config topology.json --user root"},
                           RunUserList),
                   *flags);
  AddPermissionArguments(
      command({.name = "grant",
               .description = "Let a user read or write the keys with a prefix, or administer",
               .example = "nokv user grant --workdir ./nokv-data alice readwrite shop:"},
              RunUserGrant),
      *flags);
  AddPermissionArguments(
      command({.name = "revoke",
               .description = "Take back a permission that was granted",
               .example = "nokv user revoke --workdir ./nokv-data alice write shop:"},
              RunUserRevoke),
      *flags);
  CLI::App& passwd = command({.name = "passwd",
                              .description = "Replace the passwords of a user with a new one",
                              .example = "nokv user passwd --workdir ./nokv-data alice"},
                             RunUserPasswd);
  CLI::Option* const no_password = AddNewPasswordFlags(WithUserName(passwd, *flags), *flags);
  passwd
      .add_flag("--keep-old", flags->keeps_old,
                "The old passwords stay valid, so that clients can change one at a time")
      ->excludes(no_password);
  WithUserName(command({.name = "remove",
                        .description = "Remove a user",
                        .example = "nokv user remove --workdir ./nokv-data alice"},
                       RunUserRemove),
               *flags);
}

}  // namespace nokv::cli
