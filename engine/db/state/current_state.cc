#include "engine/db/state/current_state.h"

#include "engine/base/check.h"
#include "engine/base/epoch.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

bool HasSuperseded(const lsm::Version& version) {
  for (const auto& [id, family] : version.families()) {
    for (const lsm::TableList& level : family.levels) {
      for (const lsm::TableRef& table : level) {
        if (table->summary.superseded > 0) return true;
      }
    }
  }
  return false;
}

}  // namespace

void CurrentState::PublishLocked(Sequence newest_load) {
  unflushed_sets_.store(memtable_sets_.size() - 1);
  flushed_end_.store(memtable_sets_.back()->first_segment());
  const ReadState* const old =
      read_state_.exchange(new ReadState(memtable_sets_, version_, newest_load, owner_));
  if (old != nullptr) EpochRetire([old] { old->Unref(); });
  throttle_.Update(*version_, memtable_sets_, replaced_share_);
}

void CurrentState::Start(std::shared_ptr<const lsm::Version> version, MemtableSets memtable_sets,
                         Sequence visible) {
  visible_.store(visible);
  MutexLock lock(mutex_);
  version_ = std::move(version);
  memtable_sets_ = std::move(memtable_sets);
  PublishLocked();
}

std::shared_ptr<const lsm::Version> CurrentState::version() const {
  MutexLock lock(mutex_);
  return version_;
}

CurrentState::MemtableSets CurrentState::memtable_sets() const {
  MutexLock lock(mutex_);
  return memtable_sets_;
}

CurrentState::View CurrentState::view() const {
  MutexLock lock(mutex_);
  return {version_, memtable_sets_};
}

CurrentState::MemtableBytes CurrentState::memtable_bytes() const {
  MemtableBytes bytes;
  MutexLock lock(mutex_);
  for (const std::shared_ptr<MemtableSet>& memtables : memtable_sets_) {
    bytes.memory += memtables->used_bytes();
    bytes.log += memtables->log_bytes();
  }
  return bytes;
}

void CurrentState::Install(std::shared_ptr<const lsm::Version> version,
                           const MemtableSet* flushed) {
  const bool has_superseded = HasSuperseded(*version);
  MutexLock lock(mutex_);
  version_ = std::move(version);
  has_superseded_ = has_superseded;
  if (flushed != nullptr) {
    NOKV_CHECK(memtable_sets_.back().get() == flushed);
    memtable_sets_.pop_back();
  }
  PublishLocked();
  if (flushed != nullptr) flushed_->SignalAll();
}

// Publishes the read state before `newest_load_`: when reading() sees the new `newest_load_`, it
// finds the state with the load. The load becomes visible under the lock, so every snapshot or
// compaction that begins later takes it into account.
void CurrentState::InstallLoad(std::shared_ptr<const lsm::Version> version, Sequence sequence) {
  const bool has_superseded = HasSuperseded(*version);
  MutexLock lock(mutex_);
  version_ = std::move(version);
  has_superseded_ = has_superseded;
  PublishLocked(sequence);
  newest_load_.store(sequence);
  visible_.store(sequence);
}

void CurrentState::AddMemtables(std::shared_ptr<MemtableSet> memtables) {
  MutexLock lock(mutex_);
  memtable_sets_.insert(memtable_sets_.begin(), std::move(memtables));
  PublishLocked();
}

CurrentState::OldestMemtables CurrentState::oldest_memtables() const {
  MutexLock lock(mutex_);
  NOKV_CHECK(memtable_sets_.size() > 1);
  return {.memtables = memtable_sets_.back(),
          .boundary = memtable_sets_[memtable_sets_.size() - 2]->first_segment(),
          .snapshots = SnapshotsLocked(),
          .oldest_transaction = OldestTransactionLocked()};
}

CurrentState::Tables CurrentState::tables() const {
  MutexLock lock(mutex_);
  return {.version = version_,
          .snapshots = SnapshotsLocked(),
          .oldest_transaction = OldestTransactionLocked(),
          .replaced_share = replaced_share_};
}

void CurrentState::SetReplacedShare(double share) {
  MutexLock lock(mutex_);
  replaced_share_ = share;
}

bool CurrentState::UpdateThrottle() {
  MutexLock lock(mutex_);
  const bool was_urgent = throttle_.is_urgent();
  throttle_.SampleActiveSet(*version_, memtable_sets_, replaced_share_);
  throttle_.Update(*version_, memtable_sets_, replaced_share_);
  return !was_urgent && throttle_.is_urgent();
}

std::vector<Sequence> CurrentState::SnapshotsLocked() const {
  std::vector<Sequence> sequences;
  for (const auto& [sequence, use] : snapshots_) {
    if (sequences.empty() || sequences.back() != sequence) sequences.push_back(sequence);
  }
  return sequences;
}

Sequence CurrentState::OldestTransactionLocked() const {
  for (const auto& [sequence, use] : snapshots_) {
    if (use == SnapshotUse::kTransaction) return sequence;
  }
  return kSequenceMax;
}

Sequence CurrentState::AddSnapshot(SnapshotUse use) {
  MutexLock lock(mutex_);
  const Sequence sequence = visible_.load();
  snapshots_.emplace(sequence, use);
  return sequence;
}

bool CurrentState::RemoveSnapshot(Sequence sequence, SnapshotUse use) {
  MutexLock lock(mutex_);
  const auto released = snapshots_.find({sequence, use});
  const bool was_oldest = released == snapshots_.begin();
  snapshots_.erase(released);
  return was_oldest && has_superseded_;
}

size_t CurrentState::snapshot_count() const {
  MutexLock lock(mutex_);
  return snapshots_.size();
}

void CurrentState::WakeWaiters() {
  MutexLock lock(mutex_);
  flushed_->SignalAll();
}

void CurrentState::Clear() {
  if (const ReadState* const state = read_state_.exchange(nullptr); state != nullptr) {
    state->Unref();
  }
  MutexLock lock(mutex_);
  memtable_sets_.clear();
  version_.reset();
}

void CurrentState::LeaveToParent() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  const auto leave = [](auto member) { new auto(std::move(member)); };
  leave(std::move(version_));
  leave(std::move(memtable_sets_));
  leave(std::move(flushed_));
}

}  // namespace nokv
