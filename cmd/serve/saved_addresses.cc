#include "cmd/serve/saved_addresses.h"

#include "cmd/serve/address_file.h"

#include <spdlog/spdlog.h>

#include <utility>

namespace nokv::serve {
namespace {

void WarnOfSavedAddresses(const absl::Status& status) {
  if (status.ok()) return;
  spdlog::warn("at its start this store may need the PD of --pd-addr to find the others: {}",
               StdView(status.message()));
}

// Older programs record no home, but they save the store's own address among the others.
store::Home HomeAtStart(const SavedAddresses::Start& start, const SavedAddresses::Stores& stores) {
  if (start.home.has_value()) return *start.home;
  if (stores.empty() && start.needs_addresses) return {};  // It ran with a topology until now.
  const auto own = stores.find(start.store);
  if (own == stores.end() || own->second == start.now.address) return start.now;
  return {.address = own->second};
}

}  // namespace

SavedAddresses::SavedAddresses(vfs::FileSystem& files, std::string directory, const Start& start)
    : files_(files), directory_(std::move(directory)) {
  if (start.store == 0) return;
  const absl::StatusOr<Stores> stores = ReadAddresses(files_, directory_);
  const absl::StatusOr<std::vector<std::string>> members = ReadPdMembers(files_, directory_);
  WarnOfSavedAddresses(stores.status());
  WarnOfSavedAddresses(members.status());
  if (stores.ok()) stores_ = *stores;
  if (members.ok()) pd_members_ = *members;

  store::Home home = HomeAtStart(start, stores_);
  is_at_home_ = store::IsAtHome(home, start.now);
  if (is_at_home_) return;
  spdlog::warn(
      "{} was last used with another address or another --pd-addr, so it may be a copy: "
      "the store calls no other store until PD accepts it",
      directory_);
  stores_.clear();
  home.pd_addresses.insert(home.pd_addresses.end(), pd_members_.begin(), pd_members_.end());
  if (!store::HasSamePd(home, start.now)) pd_members_.clear();
}

SavedAddresses::Stores SavedAddresses::stores() {
  MutexLock lock(mutex_);
  return stores_;
}

std::vector<std::string> SavedAddresses::pd_members() {
  MutexLock lock(mutex_);
  return pd_members_;
}

void SavedAddresses::SaveStores(const Stores& stores) {
  MutexLock lock(mutex_);
  stores_ = stores;
  if (is_at_home_) WarnOfSavedAddresses(WriteAddresses(files_, directory_, stores_));
}

void SavedAddresses::SavePdMembers(const std::vector<std::string>& members) {
  MutexLock lock(mutex_);
  pd_members_ = members;
  if (is_at_home_) WarnOfSavedAddresses(WritePdMembers(files_, directory_, pd_members_));
}

absl::Status SavedAddresses::MoveHome() {
  MutexLock lock(mutex_);
  if (is_at_home_) return absl::OkStatus();
  // ADDRESSES comes last, because HomeAtStart() may rely on it after a crash.
  RETURN_IF_ERROR(WritePdMembers(files_, directory_, pd_members_));
  RETURN_IF_ERROR(WriteAddresses(files_, directory_, stores_));
  is_at_home_ = true;
  return absl::OkStatus();
}

}  // namespace nokv::serve
