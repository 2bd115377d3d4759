// Decides whether the cluster is ready for a change of its users. `UserRegistry` makes the change.
#include "pd/server/placement_driver.h"

#include <algorithm>

namespace nokv::pd {
namespace {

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

absl::StatusOr<uint64_t> PlacementDriver::ChangeUsers(
    const users::Change& change, uint64_t version, std::vector<std::string> members_without_tls) {
  std::vector<std::string> without_tls = std::move(members_without_tls);
  // After the loss of the directory, the cluster may need an administrator to raise its version.
  const bool is_checking = user_registry_.Current()->is_checking();
  {
    MutexLock lock(mutex_);
    if (!is_checking) RETURN_IF_ERROR(CheckMayGrowLocked("users can't be changed"));
    AddStoresWithoutTls(cluster_, NowMs(), without_tls);
  }
  const auto may_begin_checking = [&without_tls] { return CheckNoneLacksTls(without_tls); };
  return user_registry_.Apply({.change = change,
                               .version = version,
                               .now_ms = timestamps_.NowMs(),
                               .may_begin_checking = may_begin_checking});
}

}  // namespace nokv::pd
