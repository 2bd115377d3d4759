#include "pd/group/member_users.h"

#include <memory>
#include <utility>

namespace nokv::pd {

absl::Status MemberUsers::Load() {
  const uint64_t writes = storage_.user_writes();
  ASSIGN_OR_RETURN(SavedUsers saved, storage_.LoadUsers());
  loaded_writes_ = writes;
  if (saved.settings.version < version_) return absl::OkStatus();

  // The new set shares the accounts of unchanged users with the old one.
  std::shared_ptr<const users::UserSet> before = directory_.Current();
  if (before == nullptr) before = std::make_shared<const users::UserSet>();
  users::UserSet::Accounts missing = before->accounts();
  users::Change change{.is_checking = saved.settings.is_checking};
  for (SavedUser& one : saved.all) {
    missing.erase(one.user.name);
    change.users.push_back(std::move(one.user));
  }
  for (const auto& [name, account] : missing) change.removed_names.push_back(name);
  absl::StatusOr<users::UserSet> next = users::UserSet::Closed();
  if (!saved.settings.is_closed()) next = before->With(change, saved.settings.version);
  // Records of different moments may lack an administrator. Later writes complete them.
  if (!next.ok()) return absl::OkStatus();
  directory_.Publish(std::make_shared<const users::UserSet>(*std::move(next)));
  version_ = saved.settings.version;
  is_loaded_ = true;
  return absl::OkStatus();
}

void MemberUsers::Compare(std::optional<uint64_t> newest, uint64_t now_ms) {
  if (!newest.has_value()) return;
  const uint64_t own = version_;
  if (own >= awaited_version_) {
    awaited_version_ = *newest;
    // A member that has just started may have lacked the change for a long time.
    awaited_until_ms_ = std::exchange(has_compared_, true) ? now_ms + kBehindMsMax : now_ms;
  }
  is_behind_ = own < awaited_version_ && now_ms >= awaited_until_ms_;
}

}  // namespace nokv::pd
