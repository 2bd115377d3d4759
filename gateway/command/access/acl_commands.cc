// The subcommands of ACL that change no user.
#include "gateway/command/access/acl_commands.h"

#include "gateway/acl/permissions.h"
#include "gateway/acl/user_edit.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/access/command_catalog.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/access/user_job.h"
#include "gateway/command/arguments.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/host.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

constexpr size_t kUsersListedAtOnceMax = 100;  // Another thread describes more.

std::string_view UpToZero(std::string_view text) { return text.substr(0, text.find('\0')); }

// The order is that of the names.
std::vector<const users::User*> AllUsers(const users::UserSet& stored) {
  std::vector<const users::User*> all;
  for (const auto& [name, account] : stored.accounts()) all.push_back(&account->user);
  if (stored.Find(acl::kDefaultUser) != nullptr) return all;
  const auto later = std::find_if(all.begin(), all.end(), [](const users::User* user) {
    return user->name > acl::kDefaultUser;
  });
  all.insert(later, &FindAccount(stored, acl::kDefaultUser)->user);
  return all;
}

bool HasOwnPassword(const Host& host) { return !host.config.password.empty(); }

std::vector<std::string_view> FlagsOfUser(const users::User& user,
                                          const acl::Permissions& permissions,
                                          bool gateway_has_password) {
  std::vector<std::string_view> flags = {user.is_enabled ? "on" : "off"};
  const bool has_own_password = user.name == acl::kDefaultUser && gateway_has_password;
  if (user.needs_no_password && !has_own_password) flags.emplace_back("nopass");
  if (!permissions.payload_flag().empty()) flags.push_back(permissions.payload_flag());
  return flags;
}

std::vector<std::string> DescribeUsers(const users::UserSet& stored, bool gateway_has_password) {
  std::vector<std::string> lines;
  for (const users::User* const user : AllUsers(stored)) {
    const acl::Permissions permissions(CommandCatalog(), *user);
    std::string& line = lines.emplace_back("user " + user->name);
    for (const std::string_view flag : FlagsOfUser(*user, permissions, gateway_has_password)) {
      acl::AppendWord(flag, line);
    }
    for (const users::PasswordHash& hash : user->passwords.hashes) line += " #" + acl::ToHex(hash);
    acl::AppendWord(permissions.selectors()[0].Describe(), line);
    for (const acl::Selector& selector : permissions.selectors().subspan(1)) {
      line += fmt::format(" ({})", selector.Describe());
    }
  }
  return lines;
}

void AddLines(const std::vector<std::string>& lines, resp::Writer& reply) {
  reply.Array(lines.size());
  for (const std::string& line : lines) reply.Bulk(line);
}

size_t CountSelectorFields(const acl::Selector& selector) {
  return selector.DescribeDatabases().empty() ? 3 : 4;
}

void AddSelectorFields(const acl::Selector& selector, resp::Writer& reply) {
  reply.Bulk("commands");
  reply.Bulk(selector.DescribeCommands());
  reply.Bulk("keys");
  reply.Bulk(selector.DescribeKeys());
  reply.Bulk("channels");
  reply.Bulk(selector.DescribeChannels());
  if (selector.DescribeDatabases().empty()) return;
  reply.Bulk("databases");
  reply.Bulk(selector.DescribeDatabases());
}

void AddLogEntry(const acl::DenialLog::Entry& entry, uint64_t now_ms, resp::Writer& reply) {
  constexpr std::array<std::string_view, 5> kReasons = {"command", "database", "key", "channel",
                                                        "auth"};
  reply.Map(7);
  reply.Bulk("count");
  reply.Integer(static_cast<int64_t>(entry.count));
  reply.Bulk("reason");
  reply.Bulk(kReasons[static_cast<size_t>(entry.reason)]);
  reply.Bulk("context");
  reply.Bulk(entry.context);
  reply.Bulk("object");
  reply.Bulk(entry.object);
  reply.Bulk("username");
  reply.Bulk(entry.user);
  reply.Bulk("age-seconds");
  reply.Double(static_cast<double>(now_ms - entry.time_ms) / 1000);
  reply.Bulk("client-info");
  reply.Bulk(entry.client);
}

}  // namespace

absl::Status AclCat(Call& call) {
  if (call.arguments.size() > 3) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  std::vector<std::string_view> names;
  if (call.arguments.size() == 2) {
    names.assign(acl::kCategories.begin(), acl::kCategories.end());
  } else if (const std::optional<size_t> category = acl::FindCategory(call.arguments[2])) {
    const std::span<const Command* const> all = AllCommands();
    for (size_t place = 0; place < all.size(); ++place) {
      if (!IsOffered(call.session, *all[place])) continue;
      if (CommandCatalog().MembersOf(*category)[place]) names.push_back(all[place]->name);
    }
  } else {
    call.reply.Error(
        fmt::format("ERR Unknown category '{}'", UpToZero(call.arguments[2]).substr(0, 128)));
    return absl::OkStatus();
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
  return absl::OkStatus();
}

absl::Status AclDryRun(Call& call) {
  const std::shared_ptr<const users::Account> account = FindAccount(call.host, call.arguments[2]);
  const std::span<const std::string_view> words = call.arguments.subspan(3);
  const Command* command = FindCommand(words[0]);
  if (command != nullptr && !command->subcommands.empty() && words.size() > 1) {
    command = FindSubcommand(*command, words[1]);
  }
  if (account == nullptr) {
    call.reply.Error(fmt::format("ERR User '{}' not found", UpToZero(call.arguments[2])));
  } else if (command == nullptr) {
    call.reply.Error(fmt::format("ERR Command '{}' not found", UpToZero(words[0])));
  } else if (!HasArity(*command, words.size())) {
    call.reply.Error(fmt::format("ERR wrong number of arguments for '{}' command", command->name));
  } else if (const std::optional<acl::Denial> denial =
                 FindDenial(call.host, acl::Permissions(CommandCatalog(), account->user), *command,
                            words, call.database)) {
    call.reply.Bulk(
        denial->reason == acl::Reason::kCommand
            ? fmt::format("This user has no permissions to run the '{}' command", command->name)
        : denial->reason == acl::Reason::kDatabase
            ? "This user has no permissions to access the database"
            : fmt::format("This user has no permissions to access the '{}' {}", words[denial->word],
                          denial->reason == acl::Reason::kKey ? "key" : "channel"));
  } else {
    call.reply.Ok();
  }
  return absl::OkStatus();
}

absl::Status AclFile(Call& call) {
  call.reply.Error(
      "ERR This Redis instance is not configured to use an ACL file. You may want to specify users "
      "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
      "configuration file set) in order to store users in the Redis configuration.");
  return absl::OkStatus();
}

absl::Status AclGenPass(Call& call) {
  if (call.arguments.size() > 3) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  const std::optional<int64_t> bits =
      call.arguments.size() == 3 ? ReadInteger(call, call.arguments[2]) : 256;
  if (!bits) return absl::OkStatus();
  if (*bits <= 0 || *bits > 4096) {
    call.reply.Error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
    return absl::OkStatus();
  }
  const auto digits = static_cast<size_t>((*bits + 3) / 4);
  const std::string random = users::SecureRandomBytes((digits + 1) / 2);
  call.reply.Bulk(acl::ToHex(std::vector<uint8_t>(random.begin(), random.end())).substr(0, digits));
  return absl::OkStatus();
}

absl::Status AclGetUser(Call& call) {
  const std::shared_ptr<const users::Account> account = FindAccount(call.host, call.arguments[2]);
  resp::Writer& reply = call.reply;
  if (account == nullptr) {
    reply.Null();
    return absl::OkStatus();
  }
  const users::User& user = account->user;
  const acl::Permissions permissions(CommandCatalog(), user);
  reply.Map(3 + CountSelectorFields(permissions.selectors()[0]));
  reply.Bulk("flags");
  const std::vector<std::string_view> flags =
      FlagsOfUser(user, permissions, HasOwnPassword(call.host));
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Bulk(flag);
  reply.Bulk("passwords");
  reply.Array(user.passwords.hashes.size());
  for (const users::PasswordHash& hash : user.passwords.hashes) reply.Bulk(acl::ToHex(hash));
  AddSelectorFields(permissions.selectors()[0], reply);
  reply.Bulk("selectors");
  reply.Array(permissions.selectors().size() - 1);
  for (const acl::Selector& selector : permissions.selectors().subspan(1)) {
    reply.Map(CountSelectorFields(selector));
    AddSelectorFields(selector, reply);
  }
  return absl::OkStatus();
}

absl::Status AclList(Call& call) {
  const Access& access = call.host.access;
  const auto describe = [stored = access.user_set, has_own = HasOwnPassword(call.host)] {
    return DescribeUsers(*stored, has_own);
  };
  const std::shared_ptr<UserJob> job = call.has_waited ? call.session.user_job : nullptr;
  const bool may_wait = !call.is_executed && access.start_job;
  if (job == nullptr && may_wait && access.user_set->accounts().size() > kUsersListedAtOnceMax) {
    call.wait.emplace().user_job = std::make_shared<UserJob>();
    call.wait->user_job->describe = describe;
  } else if (job == nullptr) {
    AddLines(describe(), call.reply);
  } else if (!job->is_done) {  // CLIENT UNBLOCK can't stop the job.
    call.wait.emplace().user_job = job;
  } else if (job->status.ok()) {
    AddLines(job->lines, call.reply);
  } else {
    call.reply.Error(fmt::format("TRYAGAIN NoKV: {}", StdView(job->status.message())));
  }
  return absl::OkStatus();
}

absl::Status AclLog(Call& call) {
  acl::DenialLog& log = call.host.access.denials;
  if (call.arguments.size() > 3) {
    AnswerWrongCount(call);
    return absl::OkStatus();
  }
  if (call.arguments.size() == 3 && IsWord(call.arguments[2], "reset")) {
    if (!log.entries().empty()) AuditAction(call, "ACL LOG RESET");
    log.Clear();
    call.reply.Ok();
    return absl::OkStatus();
  }
  const std::optional<int64_t> wanted =
      call.arguments.size() == 3 ? ReadInteger(call, call.arguments[2]) : 10;
  if (!wanted) return absl::OkStatus();
  const size_t count =
      std::min(static_cast<size_t>(std::max<int64_t>(*wanted, 0)), log.entries().size());
  call.reply.Array(count);
  for (size_t i = 0; i < count; ++i) AddLogEntry(log.entries()[i], call.host.now_ms(), call.reply);
  return absl::OkStatus();
}

absl::Status AclUsers(Call& call) {
  const std::vector<const users::User*> all = AllUsers(*call.host.access.user_set);
  call.reply.Array(all.size());
  for (const users::User* const user : all) call.reply.Bulk(user->name);
  return absl::OkStatus();
}

absl::Status AclWhoAmI(Call& call) {
  call.reply.Bulk(call.session.user);
  return absl::OkStatus();
}

}  // namespace nokv::command
