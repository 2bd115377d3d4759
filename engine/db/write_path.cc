// Writes: admission, append, publication, and waiting for durability. See batch_write.cc for
// batches, and write_buffer.h for the memtables and the log.
#include "engine/base/expiry_date.h"
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/table/table.h"

namespace nokv {

absl::Status DBImpl::SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                                const WriteOptions& options) {
  Change change{ChangeKind::kSet, kDefaultColumnFamily, 0, key, value, {}, ttl};
  RETURN_IF_ERROR(ResolveTTL(&change));
  return Apply(change, options);
}

absl::Status DBImpl::ResolveTTL(Change* change) const {
  if (change->ttl == absl::InfiniteDuration()) return absl::OkStatus();
  const int64_t ttl_ms = absl::ToInt64Milliseconds(change->ttl);
  if (ttl_ms <= 0) {
    return InvalidArgumentError("the time to live is {} ms; it must be at least 1 ms", ttl_ms);
  }
  const uint64_t now_ms = clock_.WallMillis();
  change->expiry_ms = static_cast<uint64_t>(ttl_ms) > UINT64_MAX - now_ms
                          ? UINT64_MAX
                          : now_ms + static_cast<uint64_t>(ttl_ms);
  change->ttl = absl::InfiniteDuration();
  return absl::OkStatus();
}

absl::Status DBImpl::KeySizeError(size_t size_bytes, size_t bytes_max) {
  return InvalidArgumentError("a key of {} bytes; 1 to {} are allowed", size_bytes, bytes_max);
}

absl::Status DBImpl::CheckChange(const Change& change) const {
  RETURN_IF_ERROR(CheckKey(change.key));
  switch (change.kind) {
    case ChangeKind::kSet:
      if (change.value.size() > kValueBytesMax) {
        return InvalidArgumentError("a value of {} bytes; at most {} are allowed",
                                    change.value.size(), kValueBytesMax);
      }
      if (change.part.head_bytes > kValueHeadBytesMax) {
        return InvalidArgumentError("the head of a value has {} bytes; at most {} are allowed",
                                    change.part.head_bytes, kValueHeadBytesMax);
      }
      if (!IsEarlyExpiry(change.expiry_ms)) return absl::OkStatus();
      return CheckExpiryDate(change.expiry_ms, clock_.WallMillis());
    case ChangeKind::kDelete:
      return absl::OkStatus();
    case ChangeKind::kDeleteRange:
      RETURN_IF_ERROR(CheckKey(change.value));
      if (change.key >= change.value) {
        return InvalidArgumentError("the start of a range is not below its end");
      }
      return absl::OkStatus();
  }
  return InvalidArgumentError("unknown kind of change: {}", static_cast<int>(change.kind));
}

// A forked child shares the log file with its parent, so the two would overwrite each other's
// records.
absl::Status DBImpl::CheckNotForked() const {
  if (ForkCount() == forks_) return absl::OkStatus();
  return FailedPreconditionError(
      "{}: opened by the parent process before a fork; open it after the fork, in one of the two "
      "processes",
      options_.directory);
}

absl::Status DBImpl::CheckAdmission(bool only_deletes) {
  RETURN_IF_ERROR(CheckNotForked());
  if (options_.read_only) {
    return FailedPreconditionError("{}: opened read-only", options_.directory);
  }
  RETURN_IF_ERROR(failures_.Check());
  if (space_.is_full()) {
    const absl::Status status = TryLeaveDiskFull();
    if (!status.ok() && !only_deletes) return status;
  }
  if (failures_.is_short()) return TryAfterShortage();
  return absl::OkStatus();
}

absl::Duration DBImpl::WriteDelay(uint64_t bytes) const { return throttle_.DelayOf(bytes); }

bool DBImpl::WaitsForSync(const WriteOptions& options) const {
  return options_.durability == Durability::kPower || options.durability == Durability::kPower;
}

absl::Status DBImpl::Admit(uint64_t bytes, bool only_deletes, const WriteOptions& options) {
  const bool uses_reserve = !only_deletes && options.only_replaces && !options.never_wait &&
                            space_.is_full() && AwaitReserve(bytes);
  RETURN_IF_ERROR(CheckAdmission(only_deletes || uses_reserve));
  if (options.never_wait) {
    if (!WaitsForSync(options)) return absl::OkStatus();
    return InvalidArgumentError("{}: a write with never_wait can't wait for a sync",
                                options_.directory);
  }
  const auto delay = static_cast<uint64_t>(absl::ToInt64Nanoseconds(throttle_.DelayOf(bytes)));
  if (delay == 0) return absl::OkStatus();
  const uint64_t owed = throttle_.owed().Add(delay, clock_);
  if (owed == 0) return absl::OkStatus();
  counters_.Add(Counter::kThrottledWrites);
  counters_.Add(Counter::kThrottleNanos, owed);
  clock_.SleepFor(absl::Nanoseconds(owed));
  return absl::OkStatus();
}

void DBImpl::AwaitClaims(const WriteBatch& batch) {
  KeyRanges keys;
  batch.ForEach([&keys](const Change& change) {
    if (change.kind == ChangeKind::kDeleteRange) {
      keys.AddRange(change.column_family.id, change.key, change.value);
    } else {
      keys.AddKey(change.column_family.id, change.key);
    }
  });
  claims_.AwaitWrite(keys);
}

log::RecordDraft DBImpl::MakeDraft(const Change& change, bool in_batch) const {
  uint8_t flags = in_batch ? log::kInBatch : 0;
  if (change.expiry_ms != 0) flags |= log::kHasExpiry;
  if (change.kind == ChangeKind::kSet && change.value.size() >= options_.value_threshold_bytes) {
    flags |= log::kHasOrdinal;
  }
  return log::RecordDraft({.kind = static_cast<log::RecordKind>(change.kind),
                           .flags = flags,
                           .column_family = change.column_family.id,
                           .expiry_ms = change.expiry_ms,
                           .count = 0,
                           .key = change.key,
                           .value = change.value});
}

void DBImpl::PrefetchIndexes(uint16_t family, uint64_t key_hash) const {
  const EpochGuard guard;
  points_->Prefetch(PointTable::HashOf(key_hash, family));
  const lsm::MemTable* const memtable = state_.read_state()->memtable_sets().front()->table(family);
  if (memtable != nullptr) memtable->PrefetchSlot(key_hash);
}

absl::Status DBImpl::Apply(const Change& change, const WriteOptions& options) {
  const bool has_ttl = change.ttl != absl::InfiniteDuration();
  if (!options.marks.empty() || change.part.index != 0 || has_ttl || !claims_.empty()) {
    WriteBatch batch;
    batch.Add(change);
    return Write(batch, options);
  }
  RETURN_IF_ERROR(CheckChange(change));
  const uint64_t bytes = change.key.size() + change.value.size();
  const bool only_deletes = change.kind != ChangeKind::kSet;
  RETURN_IF_ERROR(Admit(bytes, only_deletes, options));
  const uint64_t hash = table::Table::HashKey(change.key);
  PrefetchIndexes(change.column_family.id, hash);
  log::RecordDraft draft = MakeDraft(change, false);
  log::Position end = 0;
  {
    MutexLock lock(buffer_.mutex(), buffer_.spins());
    RETURN_IF_ERROR(buffer_.MakeRoom({.bytes = draft.aligned_bytes(),
                                      .members = 1,
                                      .only_deletes = only_deletes || options.only_replaces},
                                     options.never_wait));
    if (!buffer_.TakesWrites(change.column_family.id)) {
      return InvalidArgumentError("no column family {}", change.column_family.id);
    }
    const Sequence sequence = log_->active()->NextPosition();
    RETURN_IF_ERROR(buffer_.Append(draft, change.key, change.value));
    buffer_.Index(draft, change.key, change.value, hash, sequence);
    state_.SetVisible(sequence);
    log_->PublishAppended();
    end = log_->active()->NextPosition();
  }
  counters_.Add(Counter::kWrites);
  counters_.Add(Counter::kWriteBytes, bytes);
  hot_keys_.NoteWrite(change.column_family.id, change.key);
  return FinishWrite(options, end);
}

absl::Status DBImpl::FinishWrite(const WriteOptions& options, log::Position end) {
  if (!WaitsForSync(options)) return absl::OkStatus();
  if (Injected(Fault::kPowerWriteNotSynced)) return absl::OkStatus();
  absl::Status status = log_->SyncTo(end);
  if (!status.ok()) {
    failures_.NoteFatal(status);
    return failures_.Check();
  }
  return status;
}

void DBImpl::SyncLog(std::function<void(absl::Status)> done) {
  if (log_ == nullptr) {
    executor_.Submit(Priority::kHigh, [done = std::move(done)] { done(absl::OkStatus()); });
    return;
  }
  log_->SyncTo(log_->appended(), [this, done = std::move(done)](const absl::Status& status) {
    if (!status.ok()) failures_.NoteFatal(status);
    done(status);
  });
}

}  // namespace nokv
