#include "percolator/client/operations/lock_settler.h"

#include "engine/base/mutex.h"
#include "percolator/client/cause.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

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

}  // namespace

// Callbacks keep this alive after the settler's end.
class LockSettler::Shared {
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

}  // namespace nokv::client
