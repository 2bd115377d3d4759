#include "lib/auth/authn/guard.h"

#include "lib/auth/authn/busy.h"

#include <utility>

namespace nokv::users {
namespace {

const User* UserIn(const std::shared_ptr<const Account>& account) {
  return account == nullptr ? nullptr : &account->user;
}

// The log tells the reason. The caller must not learn whether the name exists.
absl::Status FailAuth(const Guard& guard, const Presented& presented, const Account* account) {
  guard.audit.AuthFailed(presented.name, presented.address,
                         account == nullptr         ? "no such user"
                         : account->user.is_enabled ? "wrong password"
                                                    : "the user is disabled");
  return absl::UnauthenticatedError(fmt::format(
      "wrong password for the user {}, or no such user; check the name and the password",
      Quoted(presented.name)));
}

absl::StatusOr<Caller> ByCertificate(const Guard& guard, const Presented& presented,
                                     const UserSet& users) {
  if (!presented.certificate) return Caller();
  const std::string& name = presented.certificate->common_name;
  std::shared_ptr<const Account> account = users.Find(name);
  if (account != nullptr && account->user.is_enabled) return Caller::Of(std::move(account));
  guard.audit.AuthFailed(name, presented.address, "its certificate names no enabled user");
  return absl::UnauthenticatedError(fmt::format(
      "the certificate names {}, which is neither a node nor an enabled user; add the user",
      Quoted(name)));
}

// Checks a password that doesn't count yet. So the log tells of clients that authentication would
// lock out, and the others need not wait when it begins.
void CheckInAdvance(const Guard& guard, const Presented& presented, const UserSet& users) {
  const std::shared_ptr<const Account> account = users.Find(presented.name);
  if (!presented.password ||
      guard.verifier.CheckQuickly(UserIn(account), presented.name, *presented.password)) {
    return;
  }
  guard.verifier.Check(
      UserIn(account), presented.name, *presented.password, presented.address,
      [&audit = guard.audit, name = presented.name, address = presented.address](Verdict verdict) {
        if (verdict != Verdict::kWrong) return;
        audit.AuthFailed(name, address, "wrong name or password, but authentication is disabled");
      });
}

}  // namespace

std::optional<absl::StatusOr<Caller>> Guard::Identify(const Presented& presented) const {
  const bool requires_tls = certificates != nullptr && !certificates->accepts_plain_text();
  if (requires_tls && !presented.has_tls) {
    audit.Refused("anonymous", presented.address, "plain text on a port that requires TLS");
    return absl::UnauthenticatedError(
        "the server requires TLS, but the client has sent plain text; give the client the "
        "certificate of the CA");
  }
  const bool is_node = certificates != nullptr && presented.certificate &&
                       certificates->IsNode(*presented.certificate);
  const std::shared_ptr<const UserSet> users = directory.Current();
  if (users == nullptr) {
    // Authentication begins only when all processes require TLS, so the others need not wait for
    // PD.
    if (!requires_tls) return Caller::Unchecked(true);
    if (is_node && !presented.password) return Caller::Node();
    return UnavailableError("the server has not got the users from PD yet; try again");
  }
  if (!users->is_checking()) {
    CheckInAdvance(*this, presented, *users);
    return Caller::Unchecked(is_node || !requires_tls);
  }
  if (!presented.password)
    return is_node ? Caller::Node() : ByCertificate(*this, presented, *users);

  std::shared_ptr<const Account> account = users->Find(presented.name);
  const std::optional<Verdict> verdict =
      verifier.CheckQuickly(UserIn(account), presented.name, *presented.password);
  if (!verdict) return std::nullopt;
  if (*verdict == Verdict::kRight) return Caller::Of(std::move(account));
  return FailAuth(*this, presented, account.get());
}

void Guard::Prepare(const Presented& presented, std::function<void(absl::Status)> done) const {
  const std::shared_ptr<const UserSet> users = directory.Current();
  if (users == nullptr || !presented.password) return done(absl::OkStatus());
  verifier.Check(UserIn(users->Find(presented.name)), presented.name, *presented.password,
                 presented.address,
                 [&log = audit, name = presented.name, address = presented.address,
                  done = std::move(done)](Verdict verdict) {
                   if (verdict != Verdict::kBusy) return done(absl::OkStatus());
                   log.AuthFailed(name, address, kAuthBusy);
                   done(AuthBusyError());
                 });
}

}  // namespace nokv::users
