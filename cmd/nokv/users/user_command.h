// The flags of `nokv user` and `nokv auth`, and their way to the users of a database.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"
#include "cmd/nokv/users/user_edits.h"
#include "lib/auth/users/user_store.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::cli {

struct UserFlags : CommonFlags {
  std::string pd_address;
  std::string config;
  std::string scope = "host";
  std::string timeout = "10s";  // A first authentication waits for a slow hash.

  // The name and the prefix are as they were typed.
  std::string name;
  std::string permission;
  std::optional<std::string> prefix;
  std::string new_password_file;
  std::string acl_file;
  bool is_administrator = false;
  bool has_no_password = false;
  bool keeps_old = false;
  bool may_update = false;
};

void AddUser(CLI::App& app, Action& chosen);
void AddAuth(CLI::App& app, Action& chosen);

absl::Status RunUserImport(const UserFlags& flags);

// Adds a subcommand with the flags that name a cluster or a directory, and --json.
CLI::App& AddUsersCommand(CLI::App& app, Action& chosen, const std::shared_ptr<UserFlags>& flags,
                          const CommandText& text, absl::Status (*run)(const UserFlags&));

enum class UsersUse : uint8_t { kRead, kChange, kCreate };  // kCreate may create the database.

using UsersAction = std::function<absl::Status(users::UserStore&)>;

// Calls `act` with the users of a cluster, of a running gateway, or of a stopped database.
absl::Status WithUsers(const UserFlags& flags, UsersUse use, const UsersAction& act);

// The part of WithUsers() for a cluster. Unimplemented in a build without cluster support.
absl::Status WithClusterUsers(const UserFlags& flags, const UsersAction& act);

// Prints `text` and then the notes on stderr. With --json, prints `result` with the field "notes".
void PrintWithNotes(const UserFlags& flags, std::string_view text, nlohmann::ordered_json result,
                    const Notes& notes);

// The note for a database with authentication enabled, if HasAdministratorWithPassword() is false.
inline constexpr std::string_view kOnlyCertificatesNote =
    "no administrator has a password, so only a certificate (`nokv certs client`) authenticates as "
    "one; `nokv user passwd` sets a password";

}  // namespace nokv::cli
