#include "gateway/command/access/sessions.h"

#include "gateway/acl/grant_selectors.h"
#include "gateway/acl/permissions.h"
#include "gateway/acl/user_edit.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/access/command_catalog.h"
#include "gateway/command/access/user_job.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/text/words.h"

#include <optional>
#include <string>
#include <utility>

namespace nokv::command {
namespace {

using AccountPointer = std::shared_ptr<const users::Account>;
using PermissionsPointer = std::shared_ptr<const acl::Permissions>;

// Clients can find a gateway with these commands, even if it has never reached PD.
constexpr std::string_view kRulesWithoutUsers =
    "+@connection -@dangerous -client|tracking +cluster +discard +exec +info "
    "+multi +role +sentinel +subscribe +time +unsubscribe";

const PermissionsPointer& PermissionsWithoutUsers() {
  static const auto* const permissions = new PermissionsPointer(std::make_shared<acl::Permissions>(
      CommandCatalog(), users::User{.redis_rules = fmt::format("{} {}", acl::kSentinelChannelRules,
                                                               kRulesWithoutUsers)}));
  return *permissions;
}

const PermissionsPointer& NoPermissions() {
  static const auto* const permissions =
      new PermissionsPointer(std::make_shared<acl::Permissions>(CommandCatalog(), users::User()));
  return *permissions;
}

PermissionsPointer PermissionsOf(Access& access, const AccountPointer& account) {
  if (!access.knows_users()) return PermissionsWithoutUsers();
  Access::Compiled& compiled = access.compiled[account->user.name];
  if (compiled.account != account) {
    compiled = {.account = account,
                .permissions = std::make_shared<acl::Permissions>(CommandCatalog(), account->user)};
    if (compiled.permissions->allows_everything()) compiled.permissions = nullptr;
  }
  return compiled.permissions;
}

void AuthAs(Host& host, Session& session, const AccountPointer& account, Proof proof) {
  session.is_authenticated = true;
  session.user = account->user.name;
  session.proof = proof;
  session.permissions = session.is_at_sentinel() ? nullptr : PermissionsOf(host.access, account);
}

bool IsSentinelPassword(const Host& host, const Session& session, std::string_view name,
                        std::string_view password) {
  const std::string& own = host.config.sentinel_password;
  return session.is_at_sentinel() && name == acl::kDefaultUser && !own.empty() &&
         IsSameSecret(password, own);
}

// True while PD doesn't tell the users (UserSet::Closed()). The stored default user may be limited
// or disabled, so the implicit one must not stand in for it.
bool IsClosed(const users::UserSet& users) {
  return users.is_checking() && users.accounts().empty();
}

const AccountPointer& DisabledDefaultAccount() {
  static const auto* const account = new AccountPointer(std::make_shared<users::Account>(
      users::User{.name = std::string(acl::kDefaultUser), .is_enabled = false}));
  return *account;
}

// Returns the proof if the password is right without a stored hash.
std::optional<Proof> ProofWithoutHash(const Call& call, const users::Account* account,
                                      std::string_view password) {
  const Host& host = call.host;
  if (account == nullptr) return std::nullopt;
  // As in Redis, an open sentinel accepts any password from a client that names its default user.
  const bool accepts_any = call.session.is_at_sentinel() && host.config.sentinel_password.empty() &&
                           account->user.name == acl::kDefaultUser && call.arguments.size() > 2;
  if (accepts_any || IsSentinelPassword(host, call.session, account->user.name, password)) {
    return Proof::kSentinelAccess;
  }
  if (!account->user.is_enabled) return std::nullopt;
  if (NeedsNoPassword(host, call.session, account->user)) return Proof::kNone;
  const std::string& own = host.config.password;
  const bool is_own = account->user.name == acl::kDefaultUser && !own.empty();
  if (is_own && IsSameSecret(password, own)) return Proof::kGatewayPassword;
  return std::nullopt;
}

// Returns nothing if the password needs a slow hash first.
std::optional<users::Verdict> KnownVerdict(const Call& call, const AccountPointer& account,
                                           std::string_view name, std::string_view password) {
  const Access& access = call.host.access;
  // The time of these answers tells nobody which users exist.
  const bool has_no_hash = name == acl::kDefaultUser && account->user.passwords.hashes.empty();
  if (access.verifier == nullptr || access.user_set->accounts().empty() || has_no_hash ||
      !users::CheckName(name).ok()) {
    return users::Verdict::kWrong;
  }
  const UserJob* const job = call.has_waited ? call.session.user_job.get() : nullptr;
  if (job != nullptr && job->is_done && job->account == account) return job->verdict;
  return access.verifier->CheckQuickly(account == nullptr ? nullptr : &account->user, name,
                                       users::DigestOf(password));
}

void AwaitVerdict(Call& call, const AccountPointer& account, std::string_view name,
                  std::string_view password) {
  std::shared_ptr<UserJob> job = call.has_waited ? call.session.user_job : nullptr;
  if (job == nullptr || job->is_done) {
    job = std::make_shared<UserJob>();
    job->name = name;
    job->account = account;
    job->digest = users::DigestOf(password);
    job->address = call.session.peer_address;
  }
  call.wait.emplace().user_job = std::move(job);
}

struct NameAndSecret {
  std::string_view name;
  std::string_view password;
};

std::optional<NameAndSecret> CredentialsIn(const Command& command,
                                           std::span<const std::string_view> words) {
  if (command.handler == Auth && (words.size() == 2 || words.size() == 3)) {
    return NameAndSecret{words.size() == 2 ? acl::kDefaultUser : words[1], words.back()};
  }
  for (size_t i = 2; command.handler == Hello && i + 2 < words.size(); i += 2) {
    if (IsWord(words[i], "auth")) return NameAndSecret{words[i + 1], words[i + 2]};
  }
  return std::nullopt;
}

// Returns false if the client can't stay the user that it is. `before` is null for the first users.
bool RenewAuth(Host& host, Session& session, const users::UserSet* before) {
  if (session.proof == Proof::kSentinelAccess) return true;
  const bool is_checking = host.access.user_set->is_checking();
  const AccountPointer account = FindAccount(host, session.user);
  if (account == nullptr) return false;
  const bool was_guessed =
      before == nullptr && (session.proof == Proof::kNone || !account->user.is_enabled);
  if (!session.is_authenticated || was_guessed || (is_checking && session.proof == Proof::kNone)) {
    AuthAtConnect(host, session);
    return true;
  }
  if (is_checking && !account->user.is_enabled) return false;
  if (session.proof == Proof::kPassword && before != nullptr) {
    // With another salt, the user may have been removed and added again.
    const AccountPointer old = FindAccount(*before, session.user);
    if (old == nullptr || old->user.passwords.salt != account->user.passwords.salt) return false;
  }
  AuthAs(host, session, account, session.proof);
  return true;
}

acl::Request RequestWithoutArguments(std::string_view name) {
  return {.command = CommandCatalog().Find(name).value_or(0)};
}

// Returns false if the client would go on getting messages that it may no longer ask for.
bool MayKeepListening(Host& host, const Session& session) {
  if (session.permissions == nullptr) return true;
  const acl::Permissions& permissions = *session.permissions;
  const auto has_lost = [&](std::string_view name) {
    return permissions.Check(RequestWithoutArguments(name)).has_value();
  };
  if (host.messages.tracking.Find(session.id) != nullptr && has_lost("client|tracking"))
    return false;
  if (host.clients.monitors.contains(session.id) && has_lost("monitor")) return false;
  if (!session.is_subscriber) return true;
  for (const Topic kind : {Topic::kChannel, Topic::kPattern, Topic::kShardChannel}) {
    for (const std::string& name : host.messages.subscriptions.NamesOf(session.id, kind)) {
      if (!permissions.KeepsSubscription(name, kind == Topic::kPattern)) return false;
    }
  }
  return true;
}

void Dismiss(Host& host, Session& session) {
  session.permissions = NoPermissions();
  if (session.user_job != nullptr && session.user_job->edit) {
    session.user_job->ends_connection = true;
    return;
  }
  session.closes_after_reply = true;
  host.clients.killed.push_back(session.id);
}

// True if the command must wait until this gateway has joined the others. Without their list that
// can take long, so then only the commands wait that can use channels.
bool NeedsPeers(const Host& host, const Command& command) {
  if (!host.peers.is_joining) return false;
  if (command.group == Group::kPubSub || command.group == Group::kScripting) return true;
  const bool uses_keys = (command.flags & (kWrite | kReadOnly | kUsesKeys)) != 0;
  return host.membership.own().has_cluster && (uses_keys || command.group == Group::kCluster);
}

}  // namespace

AccountPointer FindAccount(const users::UserSet& users, std::string_view name) {
  static const auto* const implicit =
      new AccountPointer(std::make_shared<users::Account>(acl::ImplicitDefaultUser()));
  AccountPointer account = users.Find(name);
  if (account != nullptr || name != acl::kDefaultUser) return account;
  return IsClosed(users) ? DisabledDefaultAccount() : *implicit;
}

AccountPointer FindAccount(const Host& host, std::string_view name) {
  if (host.access.knows_users()) return FindAccount(*host.access.user_set, name);
  return FindAccount(users::UserSet(), name);
}

bool MayAdministerSentinel(Call& call) {
  if (call.session.proof == Proof::kSentinelAccess) return true;
  const AccountPointer account = FindAccount(call.host, call.session.user);
  return account != nullptr && acl::Permissions(CommandCatalog(), account->user)
                                   .AllowsWithoutGrants({.command = PlaceOf(*call.command)});
}

bool NeedsNoPassword(const Host& host, const Session& session, const users::User& user) {
  if (host.access.knows_users() && host.access.user_set->is_checking()) return false;
  const bool has_own = !host.config.password.empty() ||
                       (session.is_at_sentinel() && !host.config.sentinel_password.empty());
  return user.needs_no_password && (user.name != acl::kDefaultUser || !has_own);
}

void AuthAtConnect(Host& host, Session& session) {
  if (!session.certificate_name.empty() && host.access.knows_users()) {
    const AccountPointer named = host.access.user_set->Find(session.certificate_name);
    if (named != nullptr && named->user.is_enabled) {
      return AuthAs(host, session, named, Proof::kCertificate);
    }
  }
  const AccountPointer account = FindAccount(host, acl::kDefaultUser);
  if (session.is_at_sentinel() && host.config.sentinel_password.empty()) {
    return AuthAs(host, session, account, Proof::kSentinelAccess);
  }
  AuthAs(host, session, account, Proof::kNone);
  if (account->user.is_enabled && NeedsNoPassword(host, session, account->user)) return;
  session.is_authenticated = false;
  session.permissions = NoPermissions();
}

bool AuthWithPassword(Call& call, std::string_view name, std::string_view password) {
  const AccountPointer account = FindAccount(call.host, name);
  if (const std::optional<Proof> proof = ProofWithoutHash(call, account.get(), password)) {
    AuthAs(call.host, call.session, account, *proof);
    return true;
  }
  if (!call.host.access.knows_users() || IsClosed(*call.host.access.user_set)) {
    call.reply.Error(kUsersUnknown);
    return false;
  }
  const std::optional<users::Verdict> verdict = KnownVerdict(call, account, name, password);
  if (verdict == users::Verdict::kRight) {
    AuthAs(call.host, call.session, account, Proof::kPassword);
    return true;
  }
  if (verdict == users::Verdict::kWrong) {
    NoteFailedAuth(call, name);
    call.reply.Error("WRONGPASS invalid username-password pair or user is disabled.");
  } else if (verdict || call.is_executed) {
    call.reply.Error("TRYAGAIN NoKV: the password was not checked, because too many others wait");
  } else {
    AwaitVerdict(call, account, name, password);
  }
  return false;
}

void PrepareQueuedAuth(Call& call, const Command& command) {
  const std::optional<NameAndSecret> shown = CredentialsIn(command, call.arguments);
  if (!shown || !call.host.access.knows_users()) return;
  const AccountPointer account = FindAccount(call.host, shown->name);
  if (ProofWithoutHash(call, account.get(), shown->password)) return;
  if (KnownVerdict(call, account, shown->name, shown->password)) return;
  AwaitVerdict(call, account, shown->name, shown->password);
}

void HoldForStart(Host& host, Session& session, const Command* named,
                  std::span<const std::string_view> words) {
  if (named == nullptr || session.has_waited_for_start) return;
  const bool has_subcommand = !named->subcommands.empty() && words.size() > 1;
  const Command* const command = has_subcommand ? FindSubcommand(*named, words[1]) : named;
  if (command == nullptr) return;
  const std::optional<NameAndSecret> shown = CredentialsIn(*command, words);
  if (shown ? IsSentinelPassword(host, session, shown->name, shown->password)
            : session.is_at_sentinel() && session.is_authenticated) {
    return;
  }
  // The users may show that a client with a certificate needs no password.
  const bool may_authenticate = shown || !session.certificate_name.empty();
  const bool needs_users =
      !host.access.knows_users() &&
      (may_authenticate || FindDenial(host, *PermissionsWithoutUsers(), *command, words, 0));
  if (command->handler == Follow || (!needs_users && !NeedsPeers(host, *command))) return;
  session.is_asleep = session.is_held_for_start = session.has_waited_for_start = true;
  host.access.held.push_back({.id = session.id, .end_ms = host.now_ms() + kUsersWaitMs});
}

void UseUsers(Host& host, std::shared_ptr<const users::UserSet> users) {
  Access& access = host.access;
  const std::shared_ptr<const users::UserSet> before =
      std::exchange(access.user_set, std::move(users));
  std::erase_if(access.compiled, [&](const auto& entry) {
    return FindAccount(host, entry.first) != entry.second.account;
  });
  for (const auto& [id, session] : host.clients.sessions) {
    if (!RenewAuth(host, *session, before.get()) || !MayKeepListening(host, *session)) {
      Dismiss(host, *session);
    }
  }
}

void RecheckListener(Host& host, Session& session) {
  if (!MayKeepListening(host, session)) Dismiss(host, session);
}

std::unique_ptr<Session> CopyAuth(const Session& session) {
  auto copy = std::make_unique<Session>();
  copy->is_authenticated = session.is_authenticated;
  copy->proof = session.proof;
  copy->user = session.user;
  copy->permissions = session.permissions;
  copy->certificate_name = session.certificate_name;
  return copy;
}

bool MayContinueSync(Host& host, Session& verifier, const users::UserSet* before) {
  if (before != host.access.user_set.get() && !RenewAuth(host, verifier, before)) return false;
  acl::Request request = RequestWithoutArguments("sync");
  request.databases = acl::kAllDatabases;
  return verifier.permissions == nullptr || verifier.permissions->MayReadAllKeys(request);
}

}  // namespace nokv::command
