#include "percolator/client/watch/mirror.h"

#include "engine/base/call_results.h"
#include "engine/base/mutex.h"
#include "percolator/client/cause.h"
#include "percolator/client/routing/timer.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace nokv::client {
namespace {

constexpr absl::Duration kMirrorRetryDelay = absl::Seconds(1);
constexpr uint64_t kMirrorLagMsMax = 3000;  // An idle watch stays within this.

}  // namespace

// Rows with their size, and an index of their expiries.
class MirrorTable {
 public:
  const MirrorRows& rows() const { return rows_; }

  size_t size_bytes() const { return size_bytes_; }

  // The key must be absent.
  void Insert(std::string key, Value value) {
    size_bytes_ += kRowBytes + key.size() + value.bytes.size();
    const auto row = rows_.emplace_hint(rows_.end(), std::move(key), std::move(value));
    if (row->second.expiry_ms != 0) expiries_.emplace(row->second.expiry_ms, row->first);
  }

  std::optional<Value> Remove(const std::string& key) {
    auto row = rows_.extract(key);
    if (row.empty()) return std::nullopt;
    size_bytes_ -= kRowBytes + key.size() + row.mapped().bytes.size();
    expiries_.erase({row.mapped().expiry_ms, key});
    return std::move(row.mapped());
  }

  std::vector<KeyChange> RemoveExpired(uint64_t now_ms) {
    std::vector<KeyChange> changes;
    while (!expiries_.empty() && expiries_.begin()->first <= now_ms) {
      const std::string key(expiries_.begin()->second);
      changes.push_back({.key = key, .is_delete = true, .previous = Remove(key)});
    }
    return changes;
  }

 private:
  static constexpr size_t kRowBytes = 128;

  MirrorRows rows_;
  std::set<std::pair<uint64_t, std::string_view>> expiries_;  // The keys point into `rows_`.
  size_t size_bytes_ = 0;
};

// One call of the client is in flight at a time. All functions need `mutex`.
class Mirror::State : public std::enable_shared_from_this<State> {
 public:
  State(Client& client, MirrorOptions options) : client_(client), options_(std::move(options)) {}

  // The watch begins first. Its start is the timestamp of the snapshot.
  void Load() {
    watch_ = client_.Watch({.ranges = {options_.range}});
    watch_->Next(Step<absl::StatusOr<WatchBatch>>([this](const absl::StatusOr<WatchBatch>& first) {
      if (!first.ok()) return Fail(first.status());
      lease_ = client_.LeaseSnapshot(first->resolved, absl::InfiniteDuration());
      LoadPage(options_.range.start, first->resolved);
    }));
  }

  void Stop() {
    is_stopped_ = true;
    watch_.reset();
  }

  void WaitFor(mvcc::Timestamp at, absl::Duration timeout,
               const CallResults<absl::Status>& result) {
    if (Has(at)) return result.Put(absl::OkStatus());
    if (is_stopped_) return result.Put(health);
    const std::pair id(at, ++waits_);
    waiters_.emplace(id, result);
    if (timeout == absl::InfiniteDuration()) return;
    client_.timer().After(
        timeout, Step([this, id] {
          const auto waiter = waiters_.extract(id);
          if (waiter.empty()) return;
          waiter.mapped().Put(UnavailableError(
              "the mirror has not reached timestamp {} in time{}{}", id.first.bits(),
              health.ok() ? "" : ": ", StdView(health.message())));
        }));
  }

  Mutex mutex;
  MirrorTable table;
  mvcc::Timestamp resolved;
  absl::Status health;

 private:
  using Kind = MirrorUpdate::Kind;

  // Returns a callback that runs `body` under the lock, unless the mirror has stopped.
  template <typename... Arguments, typename Body>
  std::function<void(Arguments...)> Step(Body body) {
    return [weak = weak_from_this(), body = std::move(body)](Arguments... arguments) {
      const std::shared_ptr<State> state = weak.lock();
      if (!state) return;
      MutexLock lock(state->mutex);
      if (!state->is_stopped_) body(std::move(arguments)...);
    };
  }

  bool Has(mvcc::Timestamp at) const { return resolved.is_issued() && at <= resolved; }

  void LoadPage(std::string start, mvcc::Timestamp at) {
    client_.Scan({.start = std::move(start),
                  .end = options_.range.end,
                  .at = at,
                  .page_time = kDefaultTimeout / 4},
                 Step<absl::StatusOr<ScanPage>>([this, at](absl::StatusOr<ScanPage> page) {
                   page.ok() ? TakePage(*page, at) : Fail(page.status());
                 }));
  }

  void TakePage(ScanPage& page, mvcc::Timestamp at) {
    for (Row& row : page.rows) loading_.Insert(std::move(row.key), std::move(row.value));
    if (loading_.size_bytes() > options_.bytes_max) return FailAsTooLarge();
    if (page.resume) return LoadPage(*page.resume, at);
    table = std::exchange(loading_, {});
    applied_ = at;
    health = absl::OkStatus();
    Report({.kind = Kind::kSnapshot, .at = at});
    Follow(at);
  }

  void Follow(mvcc::Timestamp reached) {
    resolved = reached;
    while (!waiters_.empty() && Has(waiters_.begin()->first.first)) {
      waiters_.extract(waiters_.begin()).mapped().Put(absl::OkStatus());
    }
    watch_->Next(Step<absl::StatusOr<WatchBatch>>([this](absl::StatusOr<WatchBatch> batch) {
      batch.ok() ? TakeBatch(*batch) : Fail(batch.status());
    }));
  }

  void TakeBatch(WatchBatch& batch) {
    for (CommittedChanges& part : batch.transactions) {
      std::move(part.changes.begin(), part.changes.end(), std::back_inserter(pending_));
      if (!part.has_more) Commit(part.commit);
    }
    // The rows are ahead of `resolved` between two transactions with one commit timestamp.
    if (batch.resolved > resolved && batch.resolved >= applied_) {
      Expire(batch.resolved);
      Report({.kind = Kind::kProgress, .at = batch.resolved});
    }
    if (table.size_bytes() > options_.bytes_max) return FailAsTooLarge();
    if (lease_ && batch.resolved > resolved) MoveLease(batch.resolved);
    health = batch.obstacle.empty() ? absl::OkStatus() : UnavailableError("{}", batch.obstacle);
    Follow(batch.resolved);
  }

  void MoveLease(mvcc::Timestamp at) {
    const bool is_behind = client_.DriverMillis(kDefaultTimeout) > at.millis() + kMirrorLagMsMax;
    lease_ = is_behind ? client_.LeaseSnapshot(at, absl::InfiniteDuration()) : nullptr;
  }

  void Commit(mvcc::Timestamp at) {
    Expire(at);
    for (KeyChange& change : pending_) {
      change.previous = table.Remove(change.key);
      if (change.is_delete) continue;
      table.Insert(change.key,
                   {.bytes = change.value, .commit = at, .expiry_ms = change.expiry_ms});
    }
    applied_ = at;
    Report({.kind = Kind::kTransaction, .at = at, .changes = std::exchange(pending_, {})});
  }

  void Expire(mvcc::Timestamp at) {
    std::vector<KeyChange> changes = table.RemoveExpired(at.millis());
    if (!changes.empty()) Report({.kind = Kind::kExpiry, .at = at, .changes = std::move(changes)});
  }

  void Report(const MirrorUpdate& update) const {
    if (options_.on_update) options_.on_update(update, table.rows());
  }

  void FailAsTooLarge() {
    Fail(WithCause(Cause::kTooLarge,
                   InvalidArgumentError("the mirrored range needs more than {} bytes; raise "
                                        "`bytes_max`, or mirror a smaller range",
                                        options_.bytes_max)));
  }

  void Fail(const absl::Status& status) {
    health = status;
    watch_.reset();
    lease_.reset();
    loading_ = {};
    pending_.clear();
    for (const auto& [id, waiter] : std::exchange(waiters_, {})) waiter.Put(status);
    if (absl::IsInvalidArgument(status)) return Stop();
    client_.timer().After(kMirrorRetryDelay, Step([this] { Load(); }));
  }

  Client& client_;
  const MirrorOptions options_;
  std::unique_ptr<WatchStream> watch_;
  std::shared_ptr<void> lease_;  // Keeps the history until the watch has caught up after a load.
  MirrorTable loading_;
  std::vector<KeyChange> pending_;  // The parts of a transaction that have arrived.
  mvcc::Timestamp applied_;
  std::map<std::pair<mvcc::Timestamp, uint64_t>, CallResults<absl::Status>> waiters_;
  uint64_t waits_ = 0;
  bool is_stopped_ = false;
};

Mirror::Mirror(Client& client, Executor& executor, MirrorOptions options)
    : executor_(executor), state_(std::make_shared<State>(client, std::move(options))) {
  MutexLock lock(state_->mutex);
  state_->Load();
}

Mirror::~Mirror() {
  MutexLock lock(state_->mutex);
  state_->Stop();
}

std::optional<Value> Mirror::Get(std::string_view key) const {
  MutexLock lock(state_->mutex);
  const auto found = state_->table.rows().find(key);
  if (found == state_->table.rows().end()) return std::nullopt;
  return found->second;
}

void Mirror::Read(const std::function<void(const MirrorRows&)>& read) const {
  MutexLock lock(state_->mutex);
  read(state_->table.rows());
}

mvcc::Timestamp Mirror::resolved() const {
  MutexLock lock(state_->mutex);
  return state_->resolved;
}

absl::Status Mirror::health() const {
  MutexLock lock(state_->mutex);
  return state_->health;
}

absl::Status Mirror::WaitFor(mvcc::Timestamp at, absl::Duration timeout) {
  const CallResults<absl::Status> result;
  {
    MutexLock lock(state_->mutex);
    state_->WaitFor(at, timeout, result);
  }
  return result.Await(&executor_);
}

}  // namespace nokv::client
