#include "pd/client/pd_user_store.h"

#include "engine/base/call_results.h"
#include "engine/base/mutex.h"
#include "lib/auth/users/refusal.h"

#include <string>
#include <utility>

namespace nokv::pd {
namespace {

using SharedUsers = std::shared_ptr<const users::UserSet>;

template <typename Request, typename Response>
absl::StatusOr<Response> CallAndWait(PdClient& pd, void (PdClient::*call)(Request, Done<Response>),
                                     Request request) {
  const CallResults<absl::StatusOr<Response>> answer;
  (pd.*call)(std::move(request), answer.callback());
  return answer.Await();
}

// Keeps the accounts of unchanged users also after a complete answer, so that their open
// connections notice nothing.
absl::StatusOr<users::Change> ChangeSince(const users::UserSet& known,
                                          const v1::GetUsersResponse& response) {
  users::Change change{.is_checking = response.is_checking()};
  users::UserSet::Accounts missing;
  if (!response.is_partial()) missing = known.accounts();
  for (const std::string& encoded : response.users()) {
    ASSIGN_OR_RETURN(users::User user, users::DecodeUser(encoded));
    missing.erase(user.name);
    const std::shared_ptr<const users::Account> account = known.Find(user.name);
    if (account == nullptr || account->user != user) change.users.push_back(std::move(user));
  }
  for (const auto& [name, account] : missing) change.removed_names.push_back(name);
  return change;
}

class PdUserStore final : public users::UserStore {
 public:
  PdUserStore(PdClient& pd, users::Directory& directory) : pd_(pd), directory_(directory) {}

  absl::StatusOr<SharedUsers> Read() override {
    const SharedUsers known = Known();
    v1::GetUsersRequest request;
    request.set_known_version(known->version());
    absl::StatusOr<v1::GetUsersResponse> response =
        CallAndWait(pd_, &PdClient::GetUsers, std::move(request));
    if (absl::IsUnimplemented(response.status())) response = v1::GetUsersResponse();
    if (users::IsRefusal(response.status())) {
      Close();
    }
    RETURN_IF_ERROR(response.status());
    if (response->version() < known->version()) {
      return FailedPreconditionError(
          "PD has version {} of the users, but had version {}. It has lost its directory, or runs "
          "an older program. This process keeps its users until they are changed in PD",
          response->version(), known->version());
    }
    // PD has lost its users with its directory, and waits for a new administrator.
    if (response->version() == 0 && response->is_checking()) {
      Close();
      return std::make_shared<const users::UserSet>(users::UserSet::Closed());
    }
    if (response->version() == known->version()) return Adopt(known);
    ASSIGN_OR_RETURN(const users::Change change, ChangeSince(*known, *response));
    ASSIGN_OR_RETURN(users::UserSet next, known->With(change, response->version()));
    return Adopt(std::make_shared<const users::UserSet>(std::move(next)));
  }

  absl::Status Write(const users::Change& change, uint64_t version) override {
    const SharedUsers known = Known();
    v1::ChangeUsersRequest request;
    request.set_version(version);
    for (const users::User& user : change.users) request.add_users(users::EncodeUser(user));
    for (const std::string& name : change.removed_names) request.add_removed_names(name);
    if (change.is_checking.has_value()) request.set_is_checking(*change.is_checking);
    absl::StatusOr<v1::ChangeUsersResponse> response =
        CallAndWait(pd_, &PdClient::ChangeUsers, request);
    // PD recognizes a repeated change, so a second call tells what became of the first.
    if (absl::IsUnavailable(response.status()) || absl::IsDeadlineExceeded(response.status())) {
      response = CallAndWait(pd_, &PdClient::ChangeUsers, std::move(request));
    }
    if (absl::IsUnimplemented(response.status())) {
      return FailedPreconditionError("PD's program is too old to keep users; upgrade the cluster");
    }
    RETURN_IF_ERROR(response.status());
    // The change is durable, whatever happens below. It may have taken the right to read users.
    if (known->version() != version || IsClosed()) {
      Read().IgnoreError();
    } else if (auto next = known->With(change, response->version()); next.ok()) {
      Adopt(std::make_shared<const users::UserSet>(*std::move(next)));
    }
    return absl::OkStatus();
  }

 private:
  SharedUsers Known() {
    MutexLock lock(mutex_);
    return known_;
  }

  // Returns the newest set, which another thread may have brought.
  SharedUsers Adopt(SharedUsers next) {
    MutexLock lock(mutex_);
    const bool is_newer = next->version() > known_->version();
    if (is_newer) known_ = std::move(next);
    if (is_newer || published_ != Published::kKnown) directory_.Publish(known_);
    published_ = Published::kKnown;
    return known_;
  }

  bool IsClosed() {
    MutexLock lock(mutex_);
    return published_ == Published::kClosed;
  }

  void Close() {
    MutexLock lock(mutex_);
    if (std::exchange(published_, Published::kClosed) == Published::kClosed) return;
    directory_.Publish(std::make_shared<const users::UserSet>(users::UserSet::Closed()));
  }

  enum class Published : uint8_t { kNothing, kKnown, kClosed };

  PdClient& pd_;
  users::Directory& directory_;
  Mutex mutex_;
  SharedUsers known_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const users::UserSet>();
  Published published_ ABSL_GUARDED_BY(mutex_) = Published::kNothing;
};

}  // namespace

std::unique_ptr<users::UserStore> NewPdUserStore(PdClient& pd, users::Directory& directory) {
  return std::make_unique<PdUserStore>(pd, directory);
}

}  // namespace nokv::pd
