#include "percolator/client/operations/lock_settler.h"

#include "engine/base/mutex.h"
#include "percolator/client/cause.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <variant>

namespace nokv::client {
namespace {

constexpr absl::Duration kSettleTimeMax = absl::Seconds(3);

kv::v1::CommandResult SettleLater(const char* lacking) {
  kv::v1::CommandResult result;
  errors::v1::RegionError& error = *result.mutable_settle_lock()->mutable_region_error();
  error.set_message(fmt::format("the key is locked, and the store lacks {}", lacking));
  error.mutable_server_is_busy()->set_what(lacking);
  error.mutable_server_is_busy()->set_is_brief(true);
  return result;
}

// The messages of most failures may name the primary key, so they are not passed on.
kv::v1::CommandResult SettleResult(const kv::v1::SettleLockRequest& request, uint64_t ttl_ms,
                                   const absl::StatusOr<SettledLock>& settled) {
  kv::v1::CommandResult result;
  kv::v1::SettleLockResponse& response = *result.mutable_settle_lock();
  if (settled.ok() && settled->is_gone) {
    response.mutable_gone();
  } else if (settled.ok()) {
    response.mutable_alive()->set_ttl_ms(ttl_ms);
    response.mutable_alive()->set_min_commit_ts(settled->min_commit.bits());
  } else if (CauseOf(settled.status()) == Cause::kOutcomeForgotten) {
    response.mutable_key_error()->set_key(request.key());
    response.mutable_key_error()->mutable_outcome_forgotten()->set_start_ts(request.start_ts());
  } else if (CauseOf(settled.status()) == Cause::kFromFuture) {
    response.mutable_region_error()->set_message(
        fmt::format("timestamp {} is in the future; take one from PD", request.caller_start_ts()));
  } else {
    return SettleLater("the status of the lock's transaction");
  }
  return result;
}

// The answer should arrive before the caller gives up its attempt.
absl::Duration SettleTime(const kv::v1::Context& context) {
  if (context.timeout_ms() == 0) return kSettleTimeMax;
  return std::min(absl::Milliseconds(context.timeout_ms()) * 3 / 4, kSettleTimeMax);
}

template <typename Request>
void Trust(mvcc::Timestamp commit, Request* request) {
  request->set_commit_ts(commit.bits());
  request->set_trust_commit_ts(true);
}

// A commit that a store has refused with the error `locked`.
struct UndecidedCommit {
  kv::v1::Command command;
  kv::v1::CommandResult locked;
  LockSettler::Store store;
  KvNetwork::Done done;

  const errors::v1::KeyError& error() const {
    return command.has_commit() ? locked.commit().key_error() : locked.resolve_lock().key_error();
  }

  void Take(const absl::StatusOr<TransactionStatus>& status) {
    if (!status.ok()) {
      *(command.has_commit() ? locked.mutable_commit()->mutable_region_error()
                             : locked.mutable_resolve_lock()->mutable_region_error()) =
          SettleLater("the status of the lock's transaction").settle_lock().region_error();
    }
    const auto* const committed = status.ok() ? std::get_if<Committed>(&*status) : nullptr;
    if (committed == nullptr) return done(std::move(locked));
    command.has_commit() ? Trust(committed->at, command.mutable_commit())
                         : Trust(committed->at, command.mutable_resolve_lock());
    store(std::move(command), std::move(done));
  }
};

}  // namespace

// Callbacks keep this alive after the settler's end.
class LockSettler::Shared : public std::enable_shared_from_this<Shared> {
 public:
  Shared(Client& client, size_t requests_max) : requests_max_(requests_max), client_(&client) {}

  bool Enter() {
    if (++requests_ <= requests_max_) return true;
    Leave();
    return false;
  }

  void Leave() { --requests_; }

  void Close() {
    MutexLock lock(mutex_);
    client_ = nullptr;
  }

  void TakeLock(const kv::v1::SettleLockRequest& request, const kv::v1::InspectKeyResponse& found,
                const KvNetwork::Done& done) {
    kv::v1::CommandResult result;
    if (found.has_region_error()) {
      *result.mutable_settle_lock()->mutable_region_error() = found.region_error();
      return done(std::move(result));
    }
    if (!found.has_history()) return done(SettleLater("its lock"));
    const errors::v1::Locked& met = found.history().lock();
    if (!found.history().has_lock() || met.start_ts() != request.start_ts()) {
      result.mutable_settle_lock()->mutable_gone();
      return done(std::move(result));
    }
    errors::v1::KeyError error;
    error.set_key(request.key());
    *error.mutable_locked() = met;
    // The client never answers inside the call, so `done` doesn't run under the mutex.
    MutexLock lock(mutex_);
    if (client_ == nullptr) return;
    client_->SettleLock(error,
                        {.reader = mvcc::Timestamp(request.caller_start_ts()),
                         .is_of_many_keys = request.is_of_many_keys(),
                         .timeout = SettleTime(request.context())},
                        [request, ttl_ms = met.ttl_ms(), done](const auto& settled) {
                          done(SettleResult(request, ttl_ms, settled));
                        });
  }

  void AskPrimary(UndecidedCommit commit) {
    const kv::v1::Command& command = commit.command;
    StatusRequest request{
        .primary = commit.error().locked().primary_key(),
        .start = mvcc::Timestamp(commit.error().locked().start_ts()),
        .timeout = SettleTime(command.has_commit() ? command.commit().context()
                                                   : command.resolve_lock().context())};
    MutexLock lock(mutex_);
    if (client_ == nullptr) return;
    client_->GetStatus(std::move(request),
                       [this, self = shared_from_this(), commit = std::move(commit)](
                           const absl::StatusOr<TransactionStatus>& status) mutable {
                         MutexLock answer_lock(mutex_);  // The store may be gone after Close().
                         if (client_ != nullptr) commit.Take(status);
                       });
  }

 private:
  const size_t requests_max_;
  std::atomic<size_t> requests_ = 0;
  Mutex mutex_;
  Client* client_ ABSL_GUARDED_BY(mutex_);
};

LockSettler::LockSettler(Client& client, size_t requests_max)
    : shared_(std::make_shared<Shared>(client, requests_max)) {}

LockSettler::~LockSettler() { shared_->Close(); }

void LockSettler::Settle(const kv::v1::SettleLockRequest& request, const Store& store,
                         KvNetwork::Done done) {
  using Result = absl::StatusOr<kv::v1::CommandResult>;
  if (!shared_->Enter()) return done(SettleLater("room to settle more locks"));
  KvNetwork::Done leave = [shared = shared_, done = std::move(done)](Result result) {
    shared->Leave();
    done(std::move(result));
  };
  kv::v1::Command command;
  kv::v1::InspectKeyRequest& inspect = *command.mutable_inspect_key();
  *inspect.mutable_context() = request.context();
  inspect.set_key(request.key());
  inspect.set_before_ts(2);  // No version is this old.
  store(std::move(command),
        [shared = shared_, request, leave = std::move(leave)](const Result& found) {
          if (!found.ok()) return leave(found.status());
          shared->TakeLock(request, found->inspect_key(), leave);
        });
}

bool LockSettler::MayNeedPrimary(const kv::v1::Command& command) {
  if (command.has_commit()) return !command.commit().trust_commit_ts();
  return command.resolve_lock().commit_ts() != 0 && !command.resolve_lock().trust_commit_ts();
}

void LockSettler::Commit(kv::v1::Command command, const Store& store, KvNetwork::Done done) {
  UndecidedCommit commit{.command = command, .locked = {}, .store = store, .done = std::move(done)};
  store(std::move(command), [shared = shared_, commit = std::move(commit)](
                                absl::StatusOr<kv::v1::CommandResult> result) mutable {
    if (!result.ok()) return commit.done(std::move(result));
    commit.locked = *std::move(result);
    if (!commit.error().has_locked()) return commit.done(std::move(commit.locked));
    shared->AskPrimary(std::move(commit));
  });
}

}  // namespace nokv::client
