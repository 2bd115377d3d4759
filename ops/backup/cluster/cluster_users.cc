#include "ops/backup/cluster/cluster_users.h"

#include "lib/auth/users/refusal.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace nokv::backup {
namespace {

// Gateways ask PD for the users every second, and don't report which ones they have.
constexpr absl::Duration kGatewaysLearnUsersTime = absl::Seconds(2);
constexpr absl::Duration kStoresLearnUsersTimeMax = absl::Seconds(60);

// Only administrators may send this request, which only reads.
absl::Status AskAsAdministrator(const ClusterCalls& calls) {
  return calls.Call(&pd::PdClient::SetRestore, pd::v1::SetRestoreRequest()).status();
}

// Unlike pd::NewPdUserStore(), this outlasts passing trouble, and Ctrl-C ends its waits.
class PatientUserStore final : public users::UserStore {
 public:
  explicit PatientUserStore(const ClusterCalls& calls) : calls_(calls) {}

  absl::StatusOr<std::shared_ptr<const users::UserSet>> Read() override {
    const absl::StatusOr<pd::v1::GetUsersResponse> response =
        calls_.Call(&pd::PdClient::GetUsers, pd::v1::GetUsersRequest());
    if (absl::IsUnimplemented(response.status())) return std::make_shared<const users::UserSet>();
    RETURN_IF_ERROR(response.status());
    users::Change all{.is_checking = response->is_checking()};
    for (const std::string& encoded : response->users()) {
      ASSIGN_OR_RETURN(all.users.emplace_back(), users::DecodeUser(encoded));
    }
    ASSIGN_OR_RETURN(users::UserSet set, users::UserSet().With(all, response->version()));
    return std::make_shared<const users::UserSet>(std::move(set));
  }

  absl::Status Write(const users::Change& change, uint64_t version) override {
    pd::v1::ChangeUsersRequest request;
    request.set_version(version);
    for (const users::User& user : change.users) request.add_users(users::EncodeUser(user));
    if (change.is_checking.has_value()) request.set_is_checking(*change.is_checking);
    const auto response = client::Await<pd::v1::ChangeUsersResponse>(
        calls_.access().executor,
        [&](auto done) { calls_.access().pd.ChangeUsers(request, std::move(done)); });
    if (absl::IsUnimplemented(response.status())) {
      return UnimplementedError(
          "the backup has users, but PD runs an older version, which can't keep them\n"
          "upgrade the cluster (docs/operate/upgrade.md), then run this command again");
    }
    if (response.ok() || !IsPassing(response.status())) return response.status();
    // The change may have been made. Aborted lets users::Edit() read the users and decide again.
    RETURN_IF_ERROR(calls_.Pause());
    return absl::AbortedError(response.status().message());
  }

 private:
  const ClusterCalls& calls_;
};

absl::StatusOr<users::Change> UsersOfSource(RowSource& source) {
  users::Change all;
  const KeyRange range{.start = std::string(users::kRowsStart),
                       .end = std::string(users::kRowsEnd)};
  const auto add = [&all](const Row& row) -> absl::StatusOr<bool> {
    RETURN_IF_ERROR(users::AddRow(row.key, row.value, all));
    return true;
  };
  RETURN_IF_ERROR(source.Scan(range, add));
  return all;
}

users::Change AddMissing(const users::Change& saved, const users::UserSet& present,
                         RestoredUsers& result) {
  users::Change change;
  result.kept_names.clear();
  for (const users::User& user : saved.users) {
    const std::shared_ptr<const users::Account> account = present.Find(user.name);
    if (account == nullptr) {
      change.users.push_back(user);
    } else if (account->user != user) {
      result.kept_names.push_back(user.name);
    }
  }
  result.restored = saved.users.size() - result.kept_names.size();
  result.is_checking = present.is_checking();
  return change;
}

absl::Status TurnCheckingOn(users::UserStore& store, RestoredUsers& result) {
  absl::Status status = users::Edit(store, [](const users::UserSet& present) {
    return present.is_checking() ? users::Change() : users::Change{.is_checking = true};
  });
  result.is_checking = status.ok();
  if (!absl::IsFailedPrecondition(status)) return status;
  result.why_not_checking = StdView(status.message());
  return absl::OkStatus();
}

absl::Status AuthRequiredError(const users::Change& saved, const absl::Status& refusal) {
  const auto administrator = std::find_if(
      saved.users.begin(), saved.users.end(),
      [](const users::User& user) { return user.is_administrator && user.is_enabled; });
  return PermissionDeniedError(
      "the cluster now requires authentication, as the source of the backup did, and refuses this "
      "command: {}\n"
      "the cluster stays in restore mode; to continue, run the same command with --user or the "
      "certificate of an administrator{}",
      StdView(refusal.message()),
      administrator == saved.users.end() ? "" : ", such as " + users::Quoted(administrator->name));
}

// Otherwise a small restore could open the cluster while some endpoints still admit everybody. A
// silent store needs PD to open too.
absl::Status AwaitUsersEverywhere(const ClusterCalls& calls, users::UserStore& user_store) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> all, user_store.Read());
  const uint64_t version = all->version();
  const Stopwatch waiting(calls.access().clock);
  const auto is_behind = [version](const pd::v1::StoreStatus& store) {
    return !store.is_silent() && store.stats().has_security() &&
           store.stats().security().users_version() < version;
  };
  while (waiting.time() < kGatewaysLearnUsersTime) RETURN_IF_ERROR(calls.Pause());
  while (true) {
    ASSIGN_OR_RETURN(const pd::v1::StatusResponse status,
                     calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest()));
    const auto behind = std::find_if(status.stores().begin(), status.stores().end(), is_behind);
    if (behind == status.stores().end()) return absl::OkStatus();
    if (waiting.time() >= kStoresLearnUsersTimeMax) {
      return UnavailableError(
          "store {} has not got the restored users from PD\n"
          "look at its log; the cluster stays in restore mode until you run this command again",
          behind->store().id());
    }
    RETURN_IF_ERROR(calls.Pause());
  }
}

}  // namespace

absl::Status CheckIsAdministrator(const ClusterCalls& calls, std::string_view work) {
  const absl::Status status = AskAsAdministrator(calls);
  if (absl::IsUnimplemented(status)) return absl::OkStatus();
  if (!users::IsRefusal(status)) return status;
  return PermissionDeniedError(
      "{} needs an administrator: {}\n"
      "authenticate with its password (--user) or certificate; a node's certificate is not enough",
      work, StdView(status.message()));
}

absl::StatusOr<std::vector<users::UserRow>> ReadUserRows(const ClusterCalls& calls) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> all, PatientUserStore(calls).Read());
  return users::RowsOf(*all);
}

absl::StatusOr<RestoredUsers> RestoreUsers(const ClusterCalls& calls, RowSource& source) {
  ASSIGN_OR_RETURN(const users::Change saved, UsersOfSource(source));
  RestoredUsers result;
  if (saved.users.empty()) return result;
  calls.progress().BeginStep("restoring the users", 0);
  PatientUserStore store(calls);
  RETURN_IF_ERROR(users::Edit(
      store, [&](const users::UserSet& present) { return AddMissing(saved, present, result); }));
  absl::Status status;
  if (saved.is_checking.value_or(false) && !result.is_checking) {
    status = TurnCheckingOn(store, result);
  }
  if (status.ok()) status = AwaitUsersEverywhere(calls, store);
  // PD's own endpoints learn of a change a moment later too, so this comes after the wait.
  if (status.ok()) status = AskAsAdministrator(calls);
  if (users::IsRefusal(status)) return AuthRequiredError(saved, status);
  RETURN_IF_ERROR(status);
  return result;
}

}  // namespace nokv::backup
