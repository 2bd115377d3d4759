#include "pd/server/user_registry.h"

#include "engine/base/codec.h"
#include "engine/base/crc32c.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

// With this limit a change fits into a log entry. It is enough to add the most users there can be.
constexpr size_t kUserChangeBytesMax = 14 << 20;
constexpr size_t kBytesPerUserRecord = 10;  // A log entry needs them besides the key and the value.

uint32_t ChecksumOfChange(const users::Change& change, uint64_t version) {
  std::string head;
  PutVarint(head, version);
  PutVarint(head, change.is_checking.has_value() ? 1 + uint64_t{*change.is_checking} : 0);
  for (const std::string& name : change.removed_names) PutLengthPrefixed(head, name);
  uint32_t checksum = Crc32c(head);
  for (const users::User& user : change.users) {
    checksum = ExtendCrc32c(checksum, users::EncodeUser(user));
  }
  return checksum;
}

absl::Status CheckChangeFits(const WriteBatch& batch) {
  size_t bytes = 0;
  batch.ForEach([&bytes](const Change& record) {
    bytes += record.key.size() + record.value.size() + kBytesPerUserRecord;
  });
  if (bytes <= kUserChangeBytesMax) return absl::OkStatus();
  return ResourceExhaustedError("a change of users has {} bytes, but at most {} fit; divide it",
                                bytes, kUserChangeBytesMax);
}

constexpr size_t kProcessesNamedMax = 10;

void AddStoresWithoutTls(const Cluster& cluster, uint64_t now_ms, std::vector<std::string>& names) {
  for (const auto& [id, store] : cluster.stores()) {
    const std::optional<StoreSecurity>& security = store.stats.security;
    if (store.record.intent == StoreIntent::kTombstone ||
        IsDown(store, cluster.liveness(), now_ms) ||
        (security.has_value() && security->tls == StoreSecurity::Tls::kRequire)) {
      continue;
    }
    const std::string& address = store.record.address;
    names.push_back(fmt::format("store {}{}{}{}", id, address.empty() ? "" : " at ", address,
                                HasReported(store) ? "" : " (it has not reported yet)"));
  }
}

absl::Status CheckNoneLacksTls(const std::vector<std::string>& names) {
  if (names.empty()) return absl::OkStatus();
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), kProcessesNamedMax); ++i) {
    text += (i == 0 ? "" : ", ") + names[i];
  }
  if (names.size() > kProcessesNamedMax) {
    text += fmt::format(" and {} more", names.size() - kProcessesNamedMax);
  }
  return FailedPreconditionError(
      "authentication can't be enabled, because these processes don't require TLS: {}; start them "
      "with certificates and --tls-mode require",
      text);
}

}  // namespace

UserRegistry::UserRegistry(SharedState& shared, const SavedUsers& saved) : shared_(shared) {
  State state{.settings = saved.settings};
  users::Change all{.is_checking = saved.settings.is_checking};
  for (const SavedUser& one : saved.all) {
    all.users.push_back(one.user);
    state.versions.emplace_hint(state.versions.end(), one.user.name, one.version);
  }
  absl::StatusOr<users::UserSet> set = users::UserSet::Closed();
  if (!saved.settings.is_closed()) set = users::UserSet().With(all, saved.settings.version);
  if (set.ok()) {
    state.set = *std::move(set);
  } else {
    state.set = users::UserSet::Closed();
    state.validity = DataLossError("PD's users are invalid: {}", StdView(set.status().message()));
  }
  latest_ = std::make_shared<const State>(std::move(state));
}

std::shared_ptr<const UserRegistry::State> UserRegistry::Latest() {
  MutexLock lock(mutex_);
  return latest_;
}

std::shared_ptr<const users::UserSet> UserRegistry::Current() {
  const std::shared_ptr<const State> state = Latest();
  return {state, &state->set};
}

absl::StatusOr<UserNews> UserRegistry::Since(uint64_t known_version) {
  const std::shared_ptr<const State> state = Latest();
  RETURN_IF_ERROR(state->validity);
  const UserSettings& settings = state->settings;
  const bool was_here = std::any_of(
      settings.last_changes.begin(), settings.last_changes.end(),
      [known_version](const UserChangeMark& mark) { return mark.version == known_version; });
  UserNews news{.version = settings.version,
                .is_checking = settings.is_checking,
                .is_partial = was_here && known_version >= settings.removal_version};
  if (known_version == settings.version) return news;
  for (const auto& [name, version] : state->versions) {
    if (!news.is_partial || version > known_version) news.accounts.push_back(state->set.Find(name));
  }
  return news;
}

absl::StatusOr<uint64_t> UserRegistry::ChangeUsers(const users::Change& change, uint64_t version,
                                                   std::vector<std::string> without_tls) {
  // After the loss of the directory, the cluster may need an administrator to raise its version.
  const bool is_checking = Current()->is_checking();
  {
    MutexLock lock(shared_.mutex);
    if (!is_checking) RETURN_IF_ERROR(shared_.CheckMayGrowLocked("users can't be changed"));
    AddStoresWithoutTls(shared_.cluster, shared_.NowMs(), without_tls);
  }
  const Request request{change, version, shared_.timestamps.NowMs(), without_tls};
  {
    MutexLock lock(mutex_);
    while (is_changing_) changed_.Wait(mutex_);
    is_changing_ = true;
  }
  absl::StatusOr<uint64_t> new_version = ApplyAlone(request);
  MutexLock lock(mutex_);
  is_changing_ = false;
  changed_.SignalAll();
  return new_version;
}

absl::StatusOr<uint64_t> UserRegistry::ApplyAlone(const Request& request) {
  const std::shared_ptr<const State> before = Latest();
  RETURN_IF_ERROR(before->validity);
  const users::Change& change = request.change;
  const uint32_t checksum = ChecksumOfChange(change, request.version);
  if (request.version != before->settings.version) {
    for (const UserChangeMark& mark : before->settings.last_changes) {
      if (mark.version > request.version && mark.checksum == checksum) return mark.version;
    }
    return absl::AbortedError("another client has changed the users; read them, and try again");
  }
  if (change.empty()) return request.version;

  const uint64_t version = std::max(request.version + 1, request.now_ms);
  ASSIGN_OR_RETURN(users::UserSet set, before->set.With(change, version));
  if (set.is_checking() && !before->set.is_checking()) {
    RETURN_IF_ERROR(CheckNoneLacksTls(request.without_tls));
  }
  State next{.settings = before->settings, .set = std::move(set), .versions = before->versions};
  WriteBatch batch;
  for (const std::string& name : change.removed_names) {
    if (next.versions.erase(name) == 0) continue;
    next.settings.removal_version = version;
    batch.Delete(KeyOfUser(name));
  }
  for (const users::User& user : change.users) {
    next.versions[user.name] = version;
    batch.Set(KeyOfUser(user.name), EncodeSavedUser(user, version));
  }
  next.settings.version = version;
  next.settings.is_checking = next.set.is_checking();
  std::vector<UserChangeMark>& marks = next.settings.last_changes;
  marks.push_back({.version = version, .checksum = checksum});
  if (marks.size() > kUserChangesKept) marks.erase(marks.begin());
  batch.Set(kUserSettingsKey, EncodeUserSettings(next.settings));
  RETURN_IF_ERROR(CheckChangeFits(batch));
  RETURN_IF_ERROR(shared_.storage->Write(batch));
  MutexLock lock(mutex_);
  latest_ = std::make_shared<const State>(std::move(next));
  return version;
}

}  // namespace nokv::pd
