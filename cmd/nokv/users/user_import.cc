// `nokv user import`: adds the users of Redis's ACL lines, all or none.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/users/user_command.h"
#include "engine/vfs/file_system.h"
#include "gateway/acl/acl_file.h"
#include "gateway/command/access/command_catalog.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

namespace nokv::cli {

absl::Status RunUserImport(const UserFlags& flags) {
  ASSIGN_OR_RETURN(const std::string text,
                   vfs::ReadFile(vfs::PosixFileSystem(), flags.acl_file, users::kAllUsersBytesMax));
  const auto read = acl::ParseAclFile(command::CommandCatalog(), text, users::SlowHash);
  if (!read.ok() || read->empty()) {
    return WithHint(
        InvalidArgumentError("{}: {}", flags.acl_file,
                             read.ok() ? "there is no user" : StdView(read.status().message())),
        "nothing was imported; correct the file, or write it with `redis-cli ACL LIST`");
  }
  const auto edit = [&](const users::UserSet& all) -> absl::StatusOr<users::Change> {
    for (const users::User& user : *read) {
      if (flags.may_update || all.Find(user.name) == nullptr) continue;
      return WithHint(AlreadyExistsError("the user {} exists already", users::Quoted(user.name)),
                      "nothing was imported; remove its line, or add --update to replace it");
    }
    return users::Change{.users = *read};
  };
  RETURN_IF_ERROR(WithUsers(flags, UsersUse::kCreate,
                            [&](users::UserStore& store) { return users::Edit(store, edit); }));
  std::vector<std::string> names;
  bool has_default = false;
  for (const users::User& user : *read) {
    names.push_back(Escape(user.name));
    has_default |= user.name == acl::kDefaultUser;
  }
  Notes notes;
  if (!has_default) {
    notes.emplace_back(
        "the file has no user `default`, so clients that name no user keep their access");
  }
  PrintWithNotes(flags, "imported " + Counted(names.size(), "user", "users"), {{"users", names}},
                 notes);
  return absl::OkStatus();
}

}  // namespace nokv::cli
