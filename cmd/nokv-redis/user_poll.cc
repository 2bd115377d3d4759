#include "cmd/nokv-redis/user_poll.h"

#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "lib/auth/users/refusal.h"
#include "pd/client/pd_user_store.h"

#include <spdlog/spdlog.h>

#include <utility>

namespace nokv::redis {
namespace {

constexpr absl::Duration kUserPollPeriod = absl::Seconds(1);
constexpr absl::Duration kFirstUsersPause = absl::Milliseconds(5);
constexpr absl::Duration kFirstUsersWaitMax = absl::Milliseconds(500);
constexpr uint64_t kPollFailuresIgnored = 2;  // An election in PD causes some.

}  // namespace

UserPoll::UserPoll(pd::PdClient& pd, users::Directory& directory)
    : directory_(directory),
      store_(pd::NewPdUserStore(pd, directory)),
      ticker_([this](const auto&) { return Poll(); }) {}

void UserPoll::AwaitFirstUsers() const {
  Retry retry(SystemClock(), {.pause = kFirstUsersPause, .timeout = kFirstUsersWaitMax});
  retry.Until([this] { return has_tried_.load(); });
}

// Clients can't authenticate before the first users. So the poll doesn't wait a whole period for
// those.
absl::Duration UserPoll::Poll() {
  NoteOutcome(store_->Read().status());
  return directory_.Current() == nullptr ? 10 * kFirstUsersPause : kUserPollPeriod;
}

void UserPoll::NoteOutcome(const absl::Status& status) {
  failures_ = status.ok() ? 0 : failures_ + 1;
  has_tried_ = true;
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) return;
  is_refused_ = users::IsRefusal(status);
  if (std::exchange(logged_code_, status.code()) == status.code() || status.ok()) return;
  spdlog::warn("cannot read the users from PD: {}", StdView(status.message()));
}

std::string_view UserPoll::problem(bool has_pd) const {
  if (is_refused_)
    return "PD refuses to tell this gateway the users, so no client can authenticate";
  if (!has_pd) return {};
  if (directory_.Current() == nullptr) return "the users have not been read from PD yet";
  if (failures_ <= kPollFailuresIgnored) return {};
  return "the users can't be read from PD, so their changes don't take effect here";
}

}  // namespace nokv::redis
