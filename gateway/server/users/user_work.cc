#include "gateway/server/users/user_work.h"

#include "engine/base/mutex.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/access/user_job.h"
#include "lib/auth/authn/guard.h"
#include "lib/auth/users/user_store.h"

#include <utility>
#include <vector>

namespace nokv::server {
namespace {

// Only the thread that changes users calls it.
class MemoryUserStore final : public users::UserStore {
 public:
  explicit MemoryUserStore(users::Directory& directory) : directory_(directory) {}

  absl::StatusOr<std::shared_ptr<const users::UserSet>> Read() override {
    std::shared_ptr<const users::UserSet> current = directory_.Current();
    if (current == nullptr) return UnavailableError("the users are not known yet");
    return current;
  }

  absl::Status Write(const users::Change& change, uint64_t version) override {
    ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> current, Read());
    ASSIGN_OR_RETURN(users::UserSet changed, current->With(change, version + 1));
    directory_.Publish(std::make_shared<users::UserSet>(std::move(changed)));
    return absl::OkStatus();
  }

 private:
  users::Directory& directory_;
};

}  // namespace

// The jobs that are done. Thread-safety: safe.
class UserWork::Inbox {
 public:
  using Jobs = std::vector<std::pair<uint64_t, std::shared_ptr<command::UserJob>>>;

  explicit Inbox(std::function<void()> wake) : wake_(std::move(wake)) {}

  void Add(uint64_t client, std::shared_ptr<command::UserJob> job) {
    const MutexLock lock(mutex_);
    if (is_closed_) return;
    done_.emplace_back(client, std::move(job));
    wake_();
  }

  void Wake() {
    const MutexLock lock(mutex_);
    if (!is_closed_) wake_();
  }

  Jobs Take() {
    const MutexLock lock(mutex_);
    return std::exchange(done_, {});
  }

  void Close() {
    const MutexLock lock(mutex_);
    is_closed_ = true;
  }

  bool is_closed() {
    const MutexLock lock(mutex_);
    return is_closed_;
  }

 private:
  const std::function<void()> wake_;
  Mutex mutex_;
  Jobs done_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

struct UserWork::OwnParts {
  users::Directory directory;
  std::unique_ptr<users::AuditLog> audit;
  std::unique_ptr<users::UserStore> store;
  std::unique_ptr<users::PasswordVerifier> verifier;
  std::unique_ptr<Executor> hasher;  // It ends before `verifier`.
};

UserWork::UserWork(command::Host& host, const ServerOptions& options, Callbacks callbacks)
    : host_(host),
      queue_(std::move(callbacks.queue)),
      inbox_(std::make_shared<Inbox>(std::move(callbacks.wake))),
      own_(std::make_unique<OwnParts>()),
      store_(options.user_store) {
  command::Access& access = host.access;
  if (options.guard != nullptr) {
    directory_ = &options.guard->directory;
    access.verifier = &options.guard->verifier;
    access.audit = &options.guard->audit;
  } else {
    own_->hasher = NewThreadPool(1);
    own_->verifier = std::make_unique<users::PasswordVerifier>(*own_->hasher);
    own_->audit = std::make_unique<users::AuditLog>(host.clock, std::move(callbacks.log));
    own_->directory.Publish(std::make_shared<users::UserSet>());
    directory_ = &own_->directory;
    access.verifier = own_->verifier.get();
    access.audit = own_->audit.get();
  }
  if (store_ == nullptr) {
    own_->store = std::make_unique<MemoryUserStore>(*directory_);
    store_ = own_->store.get();
  }
  access.start_job = [this](uint64_t client, const std::shared_ptr<command::UserJob>& job) {
    Start(client, job);
  };
  access.user_set = nullptr;
  TakeUsers();
}

UserWork::~UserWork() {
  Stop();
  host_.access = {};
}

void UserWork::Stop() {
  inbox_->Close();
  changer_.reset();
  if (own_->verifier != nullptr) own_->verifier->Stop();
}

void UserWork::Start(uint64_t client, const std::shared_ptr<command::UserJob>& job) {
  // CLIENT UNBLOCK can wake a client early, which then waits for the same job again.
  if (job->is_done) host_.clients.waiters.Interrupt(client, command::WaitEnd::kNone);
  if (std::exchange(job->is_started, true)) return;
  ++running_jobs_;
  if (!job->checks_password()) return StartChange(client, job);
  host_.access.verifier->Check(job->account == nullptr ? nullptr : &job->account->user, job->name,
                               job->digest, job->address,
                               [inbox = inbox_, client, job](users::Verdict verdict) {
                                 job->verdict = verdict;
                                 inbox->Add(client, job);
                               });
}

void UserWork::StartChange(uint64_t client, const std::shared_ptr<command::UserJob>& job) {
  if (++running_changes_ > kWaitingChangesMax) {
    job->status =
        UnavailableError("not executed: {} other ACL commands are waiting", kWaitingChangesMax);
    return inbox_->Add(client, job);
  }
  if (changer_ == nullptr) changer_ = NewThreadPool(1);
  changer_->Submit(Priority::kLow, [this, client, job] {
    if (inbox_->is_closed()) return;
    if (job->edit) job->status = users::Edit(*store_, job->edit);
    if (job->describe) job->lines = job->describe();
    inbox_->Add(client, job);
  });
}

void UserWork::Advance() {
  // Jobs are taken before the users, so a change is in force when its client gets the reply.
  const Inbox::Jobs done = running_jobs_ == 0 ? Inbox::Jobs() : inbox_->Take();
  if (directory_->generation() != generation_) TakeUsers();
  if (host_.peers.newest_users > heard_version_) ReadNewerUsers();
  for (const auto& [client, job] : done) {
    if (job->edit && job->status.ok() && host_.access.knows_users()) {
      spreading_.push_back({.client = client,
                            .job = job,
                            .version = host_.access.user_set->version(),
                            .end_ms = host_.now_ms() + command::kPeersWaitMs});
    } else {
      Finish(client, job);
    }
  }
  for (; !spreading_.empty(); spreading_.pop_front()) {
    const Spreading& first = spreading_.front();
    if (!host_.peers.AllHave({.users = first.version}) && host_.now_ms() < first.end_ms) break;
    Finish(first.client, first.job);
  }
  if (!host_.access.held.empty()) ReleaseHeld();
}

void UserWork::Finish(uint64_t client, const std::shared_ptr<command::UserJob>& job) {
  job->is_done = true;
  --running_jobs_;
  if (!job->checks_password()) --running_changes_;
  const auto found = host_.clients.sessions.find(client);
  if (found == host_.clients.sessions.end() || found->second->user_job != job) return;
  host_.clients.waiters.Interrupt(client, command::WaitEnd::kNone);
}

// After a failure, the process's regular poll brings the users.
void UserWork::ReadNewerUsers() {
  heard_version_ = host_.peers.newest_users;
  if (host_.access.knows_users() && host_.access.user_set->version() >= heard_version_) return;
  if (is_read_queued_.exchange(true)) return;
  if (changer_ == nullptr) changer_ = NewThreadPool(1);
  changer_->Submit(Priority::kHigh, [this] {
    is_read_queued_ = false;
    if (!inbox_->is_closed() && store_->Read().ok()) inbox_->Wake();
  });
}

void UserWork::TakeUsers() {
  generation_ = directory_->generation();
  std::shared_ptr<const users::UserSet> current = directory_->Current();
  if (current == nullptr || current == host_.access.user_set) return;
  command::UseUsers(host_, std::move(current));
}

void UserWork::ReleaseHeld() {
  command::Access& access = host_.access;
  const uint64_t now_ms = host_.now_ms();
  while (!access.held.empty() && (!host_.is_starting() || access.held.front().end_ms <= now_ms)) {
    const auto found = host_.clients.sessions.find(access.held.front().id);
    access.held.pop_front();
    if (found == host_.clients.sessions.end()) continue;
    found->second->is_asleep = found->second->is_held_for_start = false;
    queue_(found->first);
  }
}

}  // namespace nokv::server
