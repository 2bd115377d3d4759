#include "engine/db/write_buffer.h"

#include "engine/db/jobs/background_work.h"
#include "engine/lsm/compaction_picker.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr size_t kUnflushedSetsMax = 3;
// Writes with never_wait are refused when the memtables together are as large as this many full
// sets. That is one more than the number of sets that may exist.
constexpr uint64_t kFarBehind = kUnflushedSetsMax + 2;
constexpr uint64_t kRangeTombstonesMax = 128;
constexpr int kSpareWaitsMax = 8;  // Then a write starts a segment that is not prepared.
// While other sets wait for a flush, the active one may have at least as much log as this many
// segments of the largest size. Fewer, larger flushes take less time, so they catch up.
constexpr uint64_t kSegmentsBehind = 4;
// Suggested delay before a retry: the shortest duration of a flush.
constexpr absl::Duration kFarBehindDelay = absl::Milliseconds(10);

// Suggested delay before a retry during a bulk load, which blocks writes for about three syncs.
constexpr absl::Duration kLoadDelay = absl::Milliseconds(10);

// FlushIfQuiet() counts a database as quiet if fewer bytes were written since its last call.
constexpr uint64_t kQuietBytes = 256 << 10;
constexpr uint64_t kRecentBytesUnknown = uint64_t{1} << 50;  // More than any database has.
constexpr uint64_t kWorthAFlushBytes = 1 << 20;
constexpr uint64_t kEntriesPerDeletion = 50;
constexpr uint64_t kDeletionsFlushedEveryNanos = 20'000'000'000;

// An estimate: a scan passes this many deleted rows in the time that one key takes to flush.
constexpr uint64_t kSkippedRowsPerKey = 32;
// A flush of a few large values leaves a small file to merge, so it must save this much more time.
constexpr uint64_t kSmallFileCost = 64;

// The bytes that the next merges of level 0 will rewrite, as far as its present tables show.
uint64_t Level0OverlapBytes(const lsm::Version& version, uint64_t level_base_bytes) {
  uint64_t bytes = 0;
  for (const auto& [id, family] : version.families()) {
    if (family.levels[0].empty()) continue;
    const lsm::TableList& base = family.levels[lsm::BaseLevel(family, level_base_bytes)];
    bytes += lsm::BytesOf(lsm::Overlapping(base, family.levels[0]));
  }
  return bytes;
}

}  // namespace

void WriteBuffer::Start(std::shared_ptr<MemtableSet> memtables, log::Writer& log,
                        LiveFiles& live_files, BackgroundWork& background) {
  log_ = &log;
  live_files_ = &live_files;
  background_ = &background;
  MutexLock lock(mutex_);
  active_ = std::move(memtables);
  context_.points.SetActive(log.active());
}

void WriteBuffer::Clear() {
  MutexLock lock(mutex_);
  active_.reset();
}

void WriteBuffer::LeaveToParent() ABSL_NO_THREAD_SAFETY_ANALYSIS { new auto(std::move(active_)); }

// --- Making room.

uint64_t WriteBuffer::SetBytesMax() const {
  return context_.options.memory_bytes / 4 / (kUnflushedSetsMax + 1);
}

uint64_t WriteBuffer::SetLogBytesMax(size_t unflushed_sets) const {
  const uint64_t usual = context_.space.LogDistanceMax();
  if (unflushed_sets == 0) return usual;
  const Options& options = context_.options;
  return std::max(
      usual, std::min(kSegmentsBehind * options.segment_bytes_max, options.log_distance_bytes_max));
}

bool WriteBuffer::IsFull(const Room& room) const {
  if (active_->used_bytes() >= SetBytesMax()) return true;
  if (active_->range_tombstones() >= kRangeTombstonesMax) return true;
  const uint64_t log_bytes = active_->log_bytes() + log_->active()->size_bytes();
  if (log_bytes >= context_.options.log_distance_bytes_max) return true;
  const size_t unflushed_sets = context_.state.unflushed_sets();
  if (unflushed_sets > 0) return log_bytes >= SetLogBytesMax(unflushed_sets);
  // New memtables start a new segment, and the prepared pages of the old one would be wasted. So
  // the limit is rounded to the end of a segment.
  return !log_->active()->HasRoom(room.bytes, room.members) &&
         log_bytes + context_.space.NextSegmentBytes() / 2 >= SetLogBytesMax(0);
}

bool WriteBuffer::MayFlush() const {
  return !context_.failures.has_fatal() && !background_->is_flush_blocked() &&
         !context_.space.is_full();
}

bool WriteBuffer::MayRotate() const {
  return context_.state.unflushed_sets() < kUnflushedSetsMax || !MayFlush();
}

absl::Status WriteBuffer::CheckNotFarBehind() {
  const size_t unflushed_sets = context_.state.unflushed_sets();
  // If no set waits for a flush, or flushes are impossible, new memtables can be started without
  // waiting.
  if (unflushed_sets == 0 || !MayFlush()) return absl::OkStatus();
  CurrentState::MemtableBytes bytes = context_.state.memtable_bytes();
  bytes.log += log_->active()->size_bytes();
  const bool is_far_behind = bytes.memory >= kFarBehind * SetBytesMax() ||
                             bytes.log >= kFarBehind * SetLogBytesMax(unflushed_sets) ||
                             (active_->range_tombstones() >= 2 * kRangeTombstonesMax &&
                              unflushed_sets >= kUnflushedSetsMax);
  if (!is_far_behind) return absl::OkStatus();
  return UnavailableError(
      "{}: {} memtable sets wait for a flush; all sets hold {} bytes of memory and {} of log; try "
      "again in {} ms",
      context_.options.directory, unflushed_sets, bytes.memory, bytes.log,
      absl::ToInt64Milliseconds(kFarBehindDelay));
}

absl::Status WriteBuffer::HeldError() const {
  return UnavailableError("{}: a bulk load is about to end; try again in {} ms",
                          context_.options.directory, absl::ToInt64Milliseconds(kLoadDelay));
}

// Without a spare, the pages of the next segment would be loaded under the lock. At level 2 the
// spare is also written to the disk, which takes too long to wait for.
bool WriteBuffer::WaitsForSpare(const Room& room, bool is_full) const {
  if (!is_full && log_->active()->HasRoom(room.bytes, room.members)) return false;
  if (room.bytes > context_.space.NextSegmentBytes() / 2) return false;  // It may not fit anyway.
  return context_.options.durability != Durability::kPower && !context_.space.is_full() &&
         !context_.failures.has_fatal() && log_->spares().is_late();
}

absl::Status WriteBuffer::MakeRoom(const Room& room, bool never_wait) {
  bool is_full = IsFull(room);
  if (never_wait) {
    if (are_rows_held_.load()) return HeldError();
    if (is_full) RETURN_IF_ERROR(CheckNotFarBehind());
  }
  // Others may fill the next segment before this thread runs again.
  for (int i = 0; !never_wait && i < kSpareWaitsMax && WaitsForSpare(room, is_full); ++i) {
    mutex_.Unlock();
    log_->spares().Await(context_.space.NextSegmentBytes());
    if (context_.space.is_full()) log_->spares().Drop();  // The disk has filled up meanwhile.
    mutex_.Lock();
    is_full = IsFull(room);
  }
  while (!never_wait && MustWait(is_full)) {
    // Release the lock while this write waits. Writes with never_wait need it, and also background
    // work that appends to the log.
    mutex_.Unlock();
    context_.state.WaitForFlush(context_.executor, [this, is_full] { return !MustWait(is_full); });
    mutex_.Lock();
    is_full = IsFull(room);
  }
  if (is_full) RETURN_IF_ERROR(RotateIfAllowed());
  return RollUntilRoom(room);
}

absl::Status WriteBuffer::MakeRoomNow(const Room& room) {
  if (IsFull(room)) RETURN_IF_ERROR(RotateIfAllowed());
  return RollUntilRoom(room);
}

absl::Status WriteBuffer::RotateIfAllowed() {
  RETURN_IF_ERROR(context_.failures.Check());
  if (!MayRotate()) return absl::OkStatus();
  const absl::Status rotated = Rotate();
  // If the disk is full, continue with the full memtables while the active segment has room.
  return absl::IsResourceExhausted(rotated) ? absl::OkStatus() : rotated;
}

absl::Status WriteBuffer::RollUntilRoom(const Room& room) {
  RETURN_IF_ERROR(context_.failures.Check());
  const uint64_t room_bytes =
      room.bytes + log::Segment::FooterBytes(room.members) + log::kFileHeaderBytes;
  while (!log_->active()->HasRoom(room.bytes, room.members)) {
    absl::Status rolled = RollSegment(room_bytes);
    // The first attempt has released the reserve, which is there for deletions. So try again.
    if (absl::IsResourceExhausted(rolled) && room.only_deletes) rolled = RollSegment(room_bytes);
    RETURN_IF_ERROR(rolled);
  }
  log_->active()->PrepareAhead();
  return absl::OkStatus();
}

absl::Status WriteBuffer::StartSegment(uint64_t room_bytes) {
  const uint64_t sealed_bytes = log_->active()->size_bytes();
  const absl::Status status = log_->Roll(context_.space.NextSegmentBytes(), room_bytes);
  if (absl::IsResourceExhausted(status)) {
    context_.space.NoteFull(*log_);
    context_.state.WakeWaiters();
  } else if (!status.ok() && !absl::IsUnavailable(status)) {
    context_.failures.NoteFatal(status);
  }
  RETURN_IF_ERROR(status);
  live_files_->AddSegment(log_->active());
  context_.points.SetActive(log_->active());
  active_->add_log_bytes(sealed_bytes);
  const bool has_become_urgent = context_.state.UpdateThrottle();
  // The next spare segment can be prepared. A crowded point table would lose keys until the next
  // flush. Urgent garbage collection tolerates fewer dead values.
  background_->Schedule({.collection = has_become_urgent, .points = context_.points.wants_room()});
  // Don't leave the sync to the flush, which would wait for many segments at once.
  log_->SyncTo(log::MakePosition(log_->active()->number(), 0), [this](const absl::Status& synced) {
    if (!synced.ok()) context_.failures.NoteFatal(synced);
  });
  return absl::OkStatus();
}

absl::Status WriteBuffer::RollSegment(uint64_t room_bytes) {
  if (!active_->TakesSegments()) return Rotate();
  RETURN_IF_ERROR(StartSegment(room_bytes));
  active_->AddSegment(log_->active());
  return absl::OkStatus();
}

absl::Status WriteBuffer::Rotate() {
  if (log_->active()->size_bytes() > log::kFileHeaderBytes) RETURN_IF_ERROR(StartSegment(0));
  size_t keys_expected = 0;
  for (const auto& [id, memtable] : active_->tables()) {
    keys_expected = std::max(keys_expected, memtable->keys());
  }
  auto memtables = std::make_shared<MemtableSet>(log_->active()->number(), FamilyIds(),
                                                 std::min<size_t>(keys_expected, 1 << 20));
  memtables->AddSegment(log_->active());
  std::erase_if(closed_families_, [&](uint16_t id) { return memtables->table(id) == nullptr; });
  active_ = memtables;
  context_.state.AddMemtables(std::move(memtables));
  background_->Schedule();
  return absl::OkStatus();
}

// --- Records.

absl::Status WriteBuffer::Append(log::RecordDraft& draft, std::string_view key,
                                 std::string_view value) {
  const absl::Status status = log_->Append(draft, key, value);
  if (!status.ok()) NoteFailedAppend(status);
  context_.counters.Add(Counter::kLogBytes, draft.aligned_bytes());
  return status;
}

absl::Status WriteBuffer::WriteHeld() {
  const absl::Status status = log_->WriteHeld();
  if (!status.ok()) NoteFailedAppend(status);
  return status;
}

// A file system that copies on write can be full although the segment was allocated. After other
// failures it is unknown what the log contains, so nothing may be appended.
void WriteBuffer::NoteFailedAppend(const absl::Status& status) {
  if (!absl::IsResourceExhausted(status)) return context_.failures.NoteFatal(status);
  log_->TakeBack();
  context_.space.NoteFull(*log_);
  context_.state.WakeWaiters();
}

void WriteBuffer::Index(const log::RecordDraft& draft, std::string_view key, std::string_view value,
                        uint64_t hash, Sequence sequence) {
  lsm::MemTable& memtable = *active_->table(draft.column_family());
  if (draft.kind() == log::RecordKind::kDeleteRange) {
    active_->AddRangeTombstone(memtable, {std::string(key), std::string(value), sequence});
    return;
  }
  lsm::MemVersion version{};
  version.sequence = sequence;
  version.record_bytes = draft.length();
  version.ordinal = (draft.flags() & log::kHasOrdinal) != 0
                        ? log_->active()->AddOrdinal(log::OffsetOf(sequence))
                        : lsm::kNoOrdinal;
  version.is_delete = draft.kind() == log::RecordKind::kDelete;
  version.is_part = draft.kind() == log::RecordKind::kSetPart;
  version.has_expiry = (draft.flags() & log::kHasExpiry) != 0;
  active_->Add(memtable, key, hash, version);
  context_.points.NoteWrite(PointTable::HashOf(hash, draft.column_family()), sequence,
                            draft.kind() == log::RecordKind::kSet ? draft.length() : 0);
}

// --- Bulk loads.

void WriteBuffer::HoldRows() {
  MutexLock lock(mutex_);
  are_rows_held_.store(true);
}

void WriteBuffer::ReleaseRows() {
  {
    MutexLock lock(mutex_);
    are_rows_held_.store(false);
  }
  context_.state.WakeWaiters();
}

absl::StatusOr<Sequence> WriteBuffer::AppendFiller(std::string_view note) {
  log::RecordDraft draft({.kind = log::RecordKind::kFiller,
                          .flags = 0,
                          .column_family = 0,
                          .expiry_ms = 0,
                          .count = 0,
                          .key = {},
                          .value = note});
  MutexLock lock(mutex_);
  RETURN_IF_ERROR(MakeRoomNow({.bytes = draft.aligned_bytes()}));
  const Sequence sequence = log_->active()->NextPosition();
  RETURN_IF_ERROR(Append(draft, {}, note));
  log_->PublishAppended();
  return sequence;
}

// --- Column families.

std::vector<uint16_t> WriteBuffer::FamilyIds() const {
  std::vector<uint16_t> ids;
  const std::shared_ptr<const lsm::Version> version = context_.state.version();
  for (const auto& [id, family] : version->families()) ids.push_back(id);
  if (new_family_.has_value() && std::find(ids.begin(), ids.end(), *new_family_) == ids.end()) {
    ids.push_back(*new_family_);
  }
  return ids;
}

absl::Status WriteBuffer::PrepareFamily(uint16_t family) {
  // Each new family starts a set with a memtable for every family. These sets must not pile up.
  context_.state.WaitForFlush(context_.executor, [this] { return MayRotate(); });
  MutexLock lock(mutex_);
  new_family_ = family;
  closed_families_.insert(family);
  return Rotate();
}

// PrepareFamily() may already have created a memtable for the family. That memtable accepts no
// writes, and the next Rotate() creates none for the family.
void WriteBuffer::CancelFamily() {
  MutexLock lock(mutex_);
  new_family_.reset();
}

absl::Status WriteBuffer::CloseFamily(uint16_t family) {
  MutexLock lock(mutex_);
  closed_families_.insert(family);
  return Rotate();
}

void WriteBuffer::OpenFamily(uint16_t family) {
  MutexLock lock(mutex_);
  if (new_family_ == family) new_family_.reset();
  closed_families_.erase(family);
}

// --- Flushes.

absl::StatusOr<uint32_t> WriteBuffer::FlushAll() {
  MutexLock lock(mutex_);
  if (!active_->empty()) RETURN_IF_ERROR(Rotate());
  return active_->first_segment();
}

absl::Status WriteBuffer::FlushUsersOf(uint32_t segment) {
  MutexLock lock(mutex_);
  RETURN_IF_ERROR(context_.failures.Check());
  // Rotate() would keep a segment that has only its header.
  if (log_->active()->number() == segment) RETURN_IF_ERROR(RollSegment());
  const bool is_used = std::min(active_->first_segment(), active_->oldest_referred()) <= segment;
  return is_used ? RotateIfAllowed() : absl::OkStatus();
}

void WriteBuffer::FlushDeletions() {
  MutexLock lock(mutex_);
  // Don't start another flush while one is waiting.
  if (!active_->has_deletions() || context_.state.unflushed_sets() > 0) return;
  RotateIfAllowed().IgnoreError();
}

// Returns true, at most every 20 s, if flushing the deletions would free enough space. A flush
// isn't worthwhile for a few deletions, or in a small database, where sessions may be created and
// deleted all day.
bool WriteBuffer::FreesEnough() {
  const uint64_t now = context_.clock.MonotonicNanos();
  const bool is_time =
      deletions_flushed_at_ == 0 || now - deletions_flushed_at_ >= kDeletionsFlushedEveryNanos;
  if (!is_time || !active_->has_deletions()) return false;
  const std::shared_ptr<const lsm::Version> version = context_.state.version();
  if (version->live_value_bytes() + version->table_bytes() < kWorthAFlushBytes) return false;
  if (active_->range_tombstones() == 0 &&
      active_->deletions() * kEntriesPerDeletion < version->entries()) {
    return false;
  }
  deletions_flushed_at_ = now;
  return true;
}

bool WriteBuffer::FlushIfQuiet() {
  MutexLock lock(mutex_);
  const uint64_t unflushed = active_->log_bytes() + log_->active()->size_bytes();
  const uint64_t before = std::exchange(unflushed_bytes_seen_, unflushed);
  const uint64_t recent = unflushed >= before ? unflushed - before : kRecentBytesUnknown;
  recent_bytes_.store(recent, std::memory_order_relaxed);
  const bool is_quiet = recent < kQuietBytes;
  // If this fails, the memtables stay as they are, and a later call tries again.
  if (is_quiet && (unflushed >= kWorthAFlushBytes || FreesEnough())) {
    RotateIfAllowed().IgnoreError();
  }
  return is_quiet;
}

void WriteBuffer::FlushForSpace() {
  MutexLock lock(mutex_);
  if (!active_->empty() && context_.state.unflushed_sets() == 0) RotateIfAllowed().IgnoreError();
}

bool WriteBuffer::FlushForReaders() {
  MutexLock lock(mutex_);
  if (context_.state.unflushed_sets() > 0 || !MayFlush()) return false;
  const bool leaves_small_file =
      active_->has_large_values() &&
      active_->log_bytes() + log_->active()->size_bytes() < kWorthAFlushBytes;
  uint64_t cost = SkippedRowsPerFlush() * (leaves_small_file ? kSmallFileCost : 1);
  for (const auto& [id, memtable] : active_->tables()) {
    cost = std::max<uint64_t>(cost, memtable->keys() * kSkippedRowsPerKey);
  }
  // An estimate: a scan passes a row while a merge handles a byte. Four flushes cause one merge.
  cost += Level0OverlapBytes(*context_.state.version(), context_.options.level_base_bytes) / 4;
  return active_->skipped_rows() >= cost && RotateIfAllowed().ok();
}

}  // namespace nokv
