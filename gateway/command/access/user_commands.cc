// ACL SETUSER and ACL DELUSER. Each runs twice: to start a job, and to reply with its outcome.
#include "gateway/acl/permissions.h"
#include "gateway/acl/user_edit.h"
#include "gateway/command/access/acl_commands.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/access/command_catalog.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/access/user_job.h"
#include "gateway/command/host.h"
#include "gateway/text/words.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// The job keeps a copy of the words.
constexpr size_t kUserWordsBytesMax = users::kUserBytesMax;

// A job decides with the newest users whether its client may make a change.
struct UserChanger {
  explicit UserChanger(const Call& call)
      : name(call.session.user),
        has_proof(call.session.proof != Proof::kNone),
        command(PlaceOf(*call.command)) {}

  // Without this check, a user could undo its own removal with a job that was already waiting.
  absl::Status CheckMayStillRun(const users::UserSet& users) const {
    const std::shared_ptr<const users::Account> own = FindAccount(users, name);
    if (own != nullptr && (own->user.is_enabled || !users.is_checking()) &&
        !acl::Permissions(CommandCatalog(), own->user).Check({.command = command})) {
      return absl::OkStatus();
    }
    return PermissionDeniedError("user {} has lost the permission for this command",
                                 users::Quoted(name));
  }

  absl::Status CheckMayChange(const users::UserSet& users, const users::User& changed) const {
    if (!users.is_checking()) return absl::OkStatus();
    const std::shared_ptr<const users::Account> own = has_proof ? users.Find(name) : nullptr;
    if (own != nullptr && own->user.is_enabled && own->user.is_administrator) {
      return absl::OkStatus();
    }
    if (!has_proof)
      return PermissionDeniedError("authentication is enabled now; authenticate with a password");
    if (!changed.is_administrator && changed.grants.empty()) return absl::OkStatus();
    return PermissionDeniedError("only an administrator may change user {}, which {}",
                                 users::Quoted(changed.name),
                                 changed.is_administrator ? "is an administrator" : "has grants");
  }

  std::string name;
  bool has_proof;
  size_t command;  // Its place in the catalog.
};

std::string_view CodeOfUserFailure(const absl::Status& status) {
  if (absl::IsInvalidArgument(status)) return "ERR";  // These have Redis's texts.
  if (absl::IsPermissionDenied(status)) return "NOPERM NoKV:";
  if (absl::IsUnavailable(status)) return "TRYAGAIN NoKV:";
  if (absl::IsUnknown(status) || absl::IsDeadlineExceeded(status)) return "UNKNOWN NoKV:";
  return "ERR NoKV:";
}

// Lists the first words after the subcommand. Only call this if they are valid: then a word with a
// password is known by its first byte.
std::string DescribeUserChange(const Call& call, bool has_rules) {
  constexpr size_t kWordsMax = 32;
  std::string action = "ACL " + Uppered(call.arguments[1]);
  for (size_t i = 2; i < std::min(call.arguments.size(), kWordsMax); ++i) {
    const std::string_view word = call.arguments[i];
    const bool is_secret = has_rules && i > 2 && word.find_first_of("><#!") == 0;
    acl::AppendWord(is_secret ? fmt::format("{}(redacted)", word[0]) : users::Quoted(word), action);
  }
  if (call.arguments.size() > kWordsMax) action += " ...";
  return action;
}

void FinishUserChange(Call& call) {
  const UserJob& job = *call.session.user_job;
  if (!job.is_done) {  // CLIENT UNBLOCK can't stop the change.
    call.wait.emplace().user_job = call.session.user_job;
    return;
  }
  const bool sets_user = call.command->handler == AclSetUser;
  const std::string_view code = CodeOfUserFailure(job.status);
  if (job.status.ok()) {
    AuditAction(call, DescribeUserChange(call, sets_user));
    sets_user ? call.reply.Ok() : call.reply.Integer(job.removed_users);
  } else {
    if (!absl::IsInvalidArgument(job.status)) {
      AuditAction(call,
                  fmt::format("ACL {} {} failed: {}", Uppered(call.arguments[1]),
                              users::Quoted(call.arguments[2]), StdView(job.status.message())));
    }
    call.reply.Error(fmt::format("{} {}", code, StdView(job.status.message())));
  }
  call.session.closes_after_reply |= job.ends_connection;
}

// Returns null if the call is complete.
UserJob* BeginUserChange(Call& call) {
  size_t bytes = 0;
  for (const std::string_view word : call.arguments) bytes += word.size() + 1;
  if (call.has_waited && call.session.user_job != nullptr) {
    FinishUserChange(call);
  } else if (call.is_executed || !call.host.access.start_job) {
    call.reply.Error("ERR NoKV: users can't be changed here");
  } else if (bytes > kUserWordsBytesMax) {
    call.reply.Error(
        fmt::format("ERR NoKV: the arguments may have at most {} bytes", kUserWordsBytesMax));
  } else {
    call.wait.emplace().user_job = std::make_shared<UserJob>();
    return call.wait->user_job.get();
  }
  return nullptr;
}

}  // namespace

absl::Status AclSetUser(Call& call) {
  const std::string_view name = call.arguments[2];
  if (name.find_first_of(acl::kSpaces) != std::string_view::npos) {
    call.reply.Error("ERR Usernames can't contain spaces or null characters");
    return absl::OkStatus();
  }
  if (const absl::Status status = users::CheckName(name); !status.ok()) {
    call.reply.Error(fmt::format("ERR NoKV: {}", StdView(status.message())));
    return absl::OkStatus();
  }
  UserJob* const job = BeginUserChange(call);
  if (job == nullptr) return absl::OkStatus();
  job->name = name;
  job->edit = [job, changer = UserChanger(call), verifier = call.host.access.verifier,
               words = std::vector<std::string>(call.arguments.begin() + 3, call.arguments.end())](
                  const users::UserSet& users) -> absl::StatusOr<users::Change> {
    RETURN_IF_ERROR(changer.CheckMayStillRun(users));
    const std::shared_ptr<const users::Account> account = FindAccount(users, job->name);
    const users::User before =
        account != nullptr ? account->user : users::User{.name = job->name, .is_enabled = false};
    RETURN_IF_ERROR(changer.CheckMayChange(users, before));
    const auto hash = [&](const users::Passwords& passwords, const users::PasswordDigest& digest) {
      const std::optional<users::PasswordHash> known = verifier->KnownHash(passwords, digest);
      return known ? absl::StatusOr<users::PasswordHash>(*known) : SlowHash(passwords, digest);
    };
    ASSIGN_OR_RETURN(users::User after, acl::EditUser(CommandCatalog(), before, words, hash));
    users::Change change;
    if (account == nullptr || after != before) change.users.push_back(std::move(after));
    return change;
  };
  return absl::OkStatus();
}

absl::Status AclDelUser(Call& call) {
  const std::span<const std::string_view> names = call.arguments.subspan(2);
  if (std::find(names.begin(), names.end(), acl::kDefaultUser) != names.end()) {
    call.reply.Error("ERR The 'default' user cannot be removed");
    return absl::OkStatus();
  }
  UserJob* const job = BeginUserChange(call);
  if (job == nullptr) return absl::OkStatus();
  job->edit = [job, changer = UserChanger(call),
               unique = std::set<std::string>(names.begin(), names.end())](
                  const users::UserSet& users) -> absl::StatusOr<users::Change> {
    RETURN_IF_ERROR(changer.CheckMayStillRun(users));
    users::Change change;
    for (const std::string& name : unique) {
      const std::shared_ptr<const users::Account> account = users.Find(name);
      if (account == nullptr) continue;
      RETURN_IF_ERROR(changer.CheckMayChange(users, account->user));
      change.removed_names.push_back(name);
    }
    job->removed_users = static_cast<int64_t>(change.removed_names.size());
    return change;
  };
  return absl::OkStatus();
}

}  // namespace nokv::command
