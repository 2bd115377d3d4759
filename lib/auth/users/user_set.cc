#include "lib/auth/users/user_set.h"

#include <algorithm>
#include <utility>

namespace nokv::users {
namespace {

KeyRanges RangesOf(const User& user, bool (*counts)(const Grant&)) {
  std::vector<std::string> prefixes;
  for (const Grant& grant : user.grants) {
    if (counts(grant)) prefixes.push_back(grant.prefix);
  }
  return KeyRanges(std::move(prefixes));
}

bool HasAdministrator(const UserSet::Accounts& accounts) {
  return std::any_of(accounts.begin(), accounts.end(), [](const auto& entry) {
    return entry.second->user.is_administrator && entry.second->user.is_enabled;
  });
}

}  // namespace

Account::Account(User from)
    : user(std::move(from)),
      readable(RangesOf(user, [](const Grant& grant) { return grant.may_read; })),
      writable(RangesOf(user, [](const Grant& grant) { return grant.may_write; })),
      usable(RangesOf(user, [](const Grant& grant) { return grant.may_read || grant.may_write; })),
      encoded_bytes(EncodeUser(user).size()) {}

UserSet UserSet::Closed() {
  UserSet closed;
  closed.is_checking_ = true;
  return closed;
}

absl::StatusOr<UserSet> UserSet::With(const Change& change, uint64_t version) const {
  UserSet next = *this;
  next.version_ = version;
  next.is_checking_ = change.is_checking.value_or(is_checking_);
  for (const std::string& name : change.removed_names) {
    const auto found = next.accounts_.find(name);
    if (found == next.accounts_.end()) continue;
    next.encoded_bytes_ -= found->second->encoded_bytes;
    next.accounts_.erase(found);
  }
  for (const User& user : change.users) {
    RETURN_IF_ERROR(CheckName(user.name));
    std::shared_ptr<const Account>& account = next.accounts_[user.name];
    if (account != nullptr && account->user == user) continue;
    if (account != nullptr) next.encoded_bytes_ -= account->encoded_bytes;
    account = std::make_shared<const Account>(user);
    next.encoded_bytes_ += account->encoded_bytes;
    if (account->encoded_bytes > kUserBytesMax) {
      return InvalidArgumentError("the user {} would have {} bytes; the limit is {}",
                                  Quoted(user.name), account->encoded_bytes, kUserBytesMax);
    }
  }
  if (next.accounts_.size() > kUsersMax || next.encoded_bytes_ > kAllUsersBytesMax) {
    return ResourceExhaustedError(
        "{} users with {} bytes are too many: the limits are {} and {}; remove some",
        next.accounts_.size(), next.encoded_bytes_, kUsersMax, kAllUsersBytesMax);
  }
  if (next.is_checking_ && !HasAdministrator(next.accounts_)) {
    return FailedPreconditionError(
        "authentication needs an enabled administrator; first add one with `nokv user add NAME "
        "--admin`");
  }
  return next;
}

std::shared_ptr<const Account> UserSet::Find(std::string_view name) const {
  const auto found = accounts_.find(name);
  return found == accounts_.end() ? nullptr : found->second;
}

std::shared_ptr<const UserSet> Directory::Current() const {
  const MutexLock lock(mutex_);
  return current_;
}

void Directory::Publish(std::shared_ptr<const UserSet> users) {
  const MutexLock lock(mutex_);
  current_.swap(users);  // The old set is freed without the lock.
  generation_.fetch_add(1, std::memory_order_release);
}

}  // namespace nokv::users
