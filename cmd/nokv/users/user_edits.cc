#include "cmd/nokv/users/user_edits.h"

#include "lib/net/tls/certificates.h"
#include "ops/text/text.h"

#include <algorithm>

namespace nokv::cli {
namespace {

constexpr size_t kRemainingGrantsNamedMax = 5;

bool IsEnabledAdministrator(const users::User& user) {
  return user.is_administrator && user.is_enabled;
}

}  // namespace

absl::Status CheckNewUserName(std::string_view name) {
  RETURN_IF_ERROR(users::CheckName(name));
  if (name.find(':') != std::string_view::npos) {
    return InvalidArgumentError(
        "the name {} has a colon, which gRPC and HTTP clients can't send\nchoose another name",
        users::Quoted(name));
  }
  if (name != tls::kNodeName) return absl::OkStatus();
  return InvalidArgumentError(
      "the name {} belongs to the certificates of a cluster's processes\nchoose another name",
      users::Quoted(name));
}

void AddGrant(users::User& user, const users::Grant& grant) {
  auto place = std::find_if(user.grants.begin(), user.grants.end(),
                            [&](const users::Grant& each) { return each.prefix >= grant.prefix; });
  if (place == user.grants.end() || place->prefix != grant.prefix) {
    place = user.grants.insert(place, grant);
  }
  place->may_read |= grant.may_read;
  place->may_write |= grant.may_write;
}

void RemoveGrant(users::User& user, const users::Grant& grant) {
  for (users::Grant& each : user.grants) {
    if (each.prefix != grant.prefix) continue;
    each.may_read &= !grant.may_read;
    each.may_write &= !grant.may_write;
  }
  std::erase_if(user.grants,
                [](const users::Grant& each) { return !each.may_read && !each.may_write; });
}

std::string_view RightsText(const users::Grant& grant) {
  if (grant.may_read && grant.may_write) return "readwrite";
  return grant.may_read ? "read" : "write";
}

std::string GrantText(const users::Grant& grant, bool hex) {
  if (grant.prefix.empty()) return fmt::format("{} all keys", RightsText(grant));
  return fmt::format("{} \"{}\"", RightsText(grant),
                     hex ? ToHex(grant.prefix) : Escape(grant.prefix));
}

Notes NotesAfterRevoke(const users::User& user, const users::Grant& revoked, bool hex) {
  Notes notes;
  if (user.is_administrator)
    notes.emplace_back("the user is an administrator, and may use all keys");
  size_t remaining = 0;
  for (const users::Grant& grant : user.grants) {
    const bool shares_rights =
        (grant.may_read && revoked.may_read) || (grant.may_write && revoked.may_write);
    const bool is_wider = revoked.prefix.starts_with(grant.prefix);
    if (!shares_rights || (!is_wider && !grant.prefix.starts_with(revoked.prefix))) continue;
    if (++remaining > kRemainingGrantsNamedMax) continue;
    notes.push_back(fmt::format("the user still has {}, which covers {} of these keys",
                                GrantText(grant, hex), is_wider ? "all" : "some"));
  }
  if (remaining > kRemainingGrantsNamedMax) {
    notes.push_back(fmt::format("`nokv user list` shows {} more such grants",
                                remaining - kRemainingGrantsNamedMax));
  }
  if (!user.redis_rules.empty()) {
    notes.emplace_back(
        "the user's Redis rules may still allow these keys in Redis; ACL SETUSER changes them");
  }
  return notes;
}

std::vector<std::string> AdministratorsOf(const users::UserSet& all) {
  std::vector<std::string> names;
  for (const auto& [name, account] : all.accounts()) {
    if (IsEnabledAdministrator(account->user)) names.push_back(name);
  }
  return names;
}

bool HasAdministratorWithPassword(const users::UserSet& all) {
  return std::any_of(all.accounts().begin(), all.accounts().end(), [](const auto& entry) {
    const users::User& user = entry.second->user;
    return IsEnabledAdministrator(user) && !user.passwords.hashes.empty();
  });
}

}  // namespace nokv::cli
