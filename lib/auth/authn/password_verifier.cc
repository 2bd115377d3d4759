#include "lib/auth/authn/password_verifier.h"

#include "lib/auth/users/user_set.h"
#include "lib/net/socket/address.h"

#include <utility>

namespace nokv::users {
namespace {

constexpr size_t kOtherHashesMax = 4096;

// Guessing at an unknown name, or at a user that can't authenticate, must look like a wrong
// password.
bool CanAuthenticate(const User* user) {
  return user != nullptr && user->is_enabled && !user->passwords.hashes.empty();
}

}  // namespace

std::optional<PasswordHash> PasswordVerifier::Memo::Find(const MemoKey& key) {
  if (const auto found = recent_.find(key); found != recent_.end()) return found->second;
  const auto found = older_.find(key);
  if (found == older_.end()) return std::nullopt;
  const PasswordHash hash = found->second;
  Put(key, hash);
  return hash;
}

void PasswordVerifier::Memo::Put(const MemoKey& key, const PasswordHash& hash) {
  if (recent_.size() >= size_max_) older_ = std::exchange(recent_, {});
  recent_[key] = hash;
}

PasswordVerifier::PasswordVerifier(Executor& executor)
    : executor_(executor),
      secret_(SecureRandomBytes(16)),
      right_(kUsersMax),
      other_(kOtherHashesMax) {}

PasswordVerifier::MemoKey PasswordVerifier::KeyOf(const Passwords& passwords,
                                                  const PasswordDigest& digest) const {
  std::string input = secret_;
  input.append(digest.bytes.begin(), digest.bytes.end());
  input += static_cast<char>(passwords.cost.log2_blocks);
  input += static_cast<char>(passwords.cost.passes);
  return DigestOf(input + passwords.salt).bytes;
}

Passwords PasswordVerifier::StandIn(std::string_view name) const {
  return {.salt = secret_ + std::string(name.substr(0, kNameBytesMax))};
}

std::optional<Verdict> PasswordVerifier::CheckQuickly(const User* user, std::string_view name,
                                                      const PasswordDigest& digest) {
  if (!CanAuthenticate(user)) {
    return KnownHash(StandIn(name), digest) ? std::optional(Verdict::kWrong) : std::nullopt;
  }
  const MemoKey key = KeyOf(user->passwords, digest);
  const MutexLock lock(mutex_);
  const std::optional<PasswordHash> right = right_.Find(key);
  const std::optional<PasswordHash> hash = right ? right : other_.Find(key);
  if (!hash) return std::nullopt;
  if (!HasHash(user->passwords, *hash)) return Verdict::kWrong;
  if (!right) right_.Put(key, *hash);
  return Verdict::kRight;
}

void PasswordVerifier::Check(const User* user, std::string_view name, const PasswordDigest& digest,
                             std::string_view address, std::function<void(Verdict)> done) {
  if (const std::optional<Verdict> verdict = CheckQuickly(user, name, digest)) {
    return done(*verdict);
  }
  // Unknown names share a lane, because there are as many as a caller likes.
  const bool is_known = CanAuthenticate(user);
  const Passwords passwords = is_known ? user->passwords : StandIn(name);
  Hash(passwords, digest,
       fmt::format("{} {}", net::SplitAddress(address).host, is_known ? name : ""),
       [passwords, done = std::move(done)](std::optional<PasswordHash> hash) {
         if (!hash) return done(Verdict::kBusy);
         done(HasHash(passwords, *hash) ? Verdict::kRight : Verdict::kWrong);
       });
}

std::optional<PasswordHash> PasswordVerifier::KnownHash(const Passwords& passwords,
                                                        const PasswordDigest& digest) {
  const MemoKey key = KeyOf(passwords, digest);
  const MutexLock lock(mutex_);
  const std::optional<PasswordHash> right = right_.Find(key);
  return right ? right : other_.Find(key);
}

void PasswordVerifier::Hash(const Passwords& passwords, const PasswordDigest& digest,
                            std::string lane,
                            std::function<void(std::optional<PasswordHash>)> done) {
  const std::optional<PasswordHash> known = KnownHash(passwords, digest);
  const MemoKey key = KeyOf(passwords, digest);
  if (!known) {
    const MutexLock lock(mutex_);
    if (EnqueueLocked(key, std::move(lane))) {
      Job& job = jobs_.try_emplace(key, Job{passwords, digest, {}}).first->second;
      job.waiters.push_back(std::move(done));
      ++waiters_;
      if (!std::exchange(is_running_, true)) {
        executor_.Submit(Priority::kLow, [this] { RunNext(); });
      }
      return;
    }
  }
  done(known);
}

bool PasswordVerifier::EnqueueLocked(const MemoKey& key, std::string lane) {
  if (is_stopped_) return false;
  if (jobs_.contains(key)) return waiters_ < kWaitersMax;
  auto found = lanes_.find(lane);
  if (found == lanes_.end()) {
    if (lanes_.size() >= kLanesMax) return false;
    turns_.push_back(lane);
    found = lanes_.try_emplace(std::move(lane)).first;
  }
  if (found->second.size() >= kLaneHashesMax) return false;
  found->second.push_back(key);
  return true;
}

// A job stays in its lane while it runs, so that the lane's next turn comes after lanes that begin
// meanwhile.
void PasswordVerifier::RunNext() {
  MemoKey key;
  Job job;
  bool is_stopped = false;
  {
    const MutexLock lock(mutex_);
    key = lanes_.at(turns_.front()).front();
    const Job& next = jobs_.at(key);
    job = {next.passwords, next.digest, {}};
    is_stopped = is_stopped_;
  }
  std::optional<PasswordHash> hash;
  if (!is_stopped) {
    if (const auto made = SlowHash(job.passwords, job.digest); made.ok()) hash = *made;
  }
  {
    const MutexLock lock(mutex_);
    if (hash) (HasHash(job.passwords, *hash) ? right_ : other_).Put(key, *hash);
    job.waiters = std::move(jobs_.at(key).waiters);
    jobs_.erase(key);
    waiters_ -= job.waiters.size();
    const auto lane = lanes_.find(turns_.front());
    turns_.pop_front();
    lane->second.pop_front();
    if (lane->second.empty()) {
      lanes_.erase(lane);
    } else {
      turns_.push_back(lane->first);
    }
    is_running_ = !turns_.empty();
    if (is_running_) executor_.Submit(Priority::kLow, [this] { RunNext(); });
  }
  for (const Waiter& waiter : job.waiters) waiter(hash);
}

void PasswordVerifier::Stop() {
  const MutexLock lock(mutex_);
  is_stopped_ = true;
}

}  // namespace nokv::users
