#include "engine/log/writer.h"

#include "engine/base/check.h"

#include <algorithm>
#include <thread>
#include <utility>

namespace nokv::log {

absl::Status Writer::OpenFirst(uint32_t number, uint64_t capacity_bytes,
                               std::vector<std::shared_ptr<Segment>> unsynced) {
  durable_.store(unsynced.empty() ? MakePosition(number, 0)
                                  : MakePosition(unsynced.front()->number(), 0));
  ASSIGN_OR_RETURN(active_, StartSegment(number, capacity_bytes, 0));
  appended_.store(active_->NextPosition());
  MutexLock lock(sync_mutex_);
  unsynced_ = std::move(unsynced);
  unsynced_.push_back(active_);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<Segment>> Writer::StartSegment(uint32_t number,
                                                              uint64_t capacity_bytes,
                                                              uint64_t room_bytes) {
  Spares::Spare spare = spares_.Take(room_bytes);
  const std::string path = PathOf(number);
  const bool was_prepared = spare.file != nullptr;
  if (was_prepared) {
    RETURN_IF_ERROR(options_.files->Rename(spare.path, path));
  } else {
    ASSIGN_OR_RETURN(spare.file, options_.files->CreateSegment(
                                     path, FileOptions(std::max(capacity_bytes, room_bytes))));
  }
  const SegmentIdentity identity{number, options_.files->BootId(), options_.database_id, durable(),
                                 options_.format_version};
  auto segment = Segment::Start(std::move(spare.file), path, identity, was_prepared);
  if (absl::IsResourceExhausted(segment.status())) RETURN_IF_ERROR(RemoveUnused(path));
  return segment;
}

// Removes the file of a segment that can't be used because the disk is full.
absl::Status Writer::RemoveUnused(const std::string& path) const {
  const absl::Status removed = options_.files->Remove(path);
  return removed.ok() ? removed : InternalError("{}", StdView(removed.message()));
}

absl::Status Writer::Append(RecordDraft& draft, std::string_view key, std::string_view value) {
  draft.Finish(active_->NextPosition(), durable());
  return active_->Append(draft, key, value);
}

absl::Status Writer::Roll(uint64_t capacity_bytes, uint64_t room_bytes) {
  ASSIGN_OR_RETURN(std::shared_ptr<Segment> next,
                   StartSegment(active_->number() + 1, capacity_bytes, room_bytes));
  absl::Status sealed = active_->Pad(durable());
  if (sealed.ok()) sealed = active_->WriteFooter(durable());
  if (absl::IsResourceExhausted(sealed)) {
    TakeBack();
    next.reset();
    RETURN_IF_ERROR(RemoveUnused(PathOf(active_->number() + 1)));
    return sealed;
  }
  if (!sealed.ok()) {
    // Return an error that ends all writes: recovery stops at an incomplete footer, so nothing may
    // be appended after it.
    return InternalError("sealing {}: {}", active_->file_name(), StdView(sealed.message()));
  }
  {
    MutexLock lock(sync_mutex_);
    unsynced_.push_back(next);
  }
  active_ = std::move(next);
  PublishAppended();
  return absl::OkStatus();
}

absl::StatusOr<uint32_t> Writer::Close() {
  const uint32_t number = active_->number();
  if (active_->size_bytes() == kFileHeaderBytes) {
    RETURN_IF_ERROR(SyncTo(MakePosition(number, 0)));
    // Remove the empty segment. If a crash restores the file, it is still empty.
    RETURN_IF_ERROR(options_.files->Remove(active_->file_name()));
    if (active_->has_leftover()) RETURN_IF_ERROR(SyncNames());
    return number;
  }
  RETURN_IF_ERROR(active_->WriteFooter(durable()));
  PublishAppended();
  RETURN_IF_ERROR(SyncTo(appended()));
  return number + 1;
}

// Syncs the directory. Retries while no file descriptor is free, because the records themselves are
// already durable.
absl::Status Writer::SyncNames() {
  absl::Status status;
  for (int tries = 0; tries < kTriesWithoutDescriptors; ++tries) {
    status = options_.files->SyncDirectory(options_.directory);
    if (!absl::IsUnavailable(status)) return status;
    options_.clock->SleepFor(absl::Milliseconds(10));
  }
  return InternalError("{}", StdView(status.message()));
}

absl::Status Writer::SyncSegments(const std::vector<std::shared_ptr<Segment>>& segments) {
  if (segments.size() > 1) {
    // Let the disk write all of them at once. Otherwise it would be idle between two syncs.
    for (const std::shared_ptr<Segment>& segment : segments) segment->StartSync();
  }
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (segment->sealed()) {
      RETURN_IF_ERROR(segment->FinishSeal());
    } else {
      RETURN_IF_ERROR(segment->Sync());
    }
  }
  bool all_named = true;
  for (const std::shared_ptr<Segment>& segment : segments) all_named &= segment->name_durable();
  if (!all_named) {
    RETURN_IF_ERROR(SyncNames());
    for (const std::shared_ptr<Segment>& segment : segments) segment->set_name_durable();
  }
  return absl::OkStatus();
}

// Writers that the last sync released usually write again within microseconds, while a sync takes
// about 100 us. Without this wait, the writers would split into two groups whose syncs alternate.
//
// If the processors are busy, a yield takes a whole time slice instead of a microsecond. Waiting
// then costs more than it saves. If that happens often, the next kSyncsWithoutGathering syncs don't
// wait.
void Writer::Gather() {
  if (waiting_ >= expected_) return;
  if (syncs_without_gathering_ > 0) {
    --syncs_without_gathering_;
    return;
  }
  const uint64_t start = options_.clock->MonotonicNanos();
  int waiting = waiting_;
  for (int idle = 0; idle < kGatherYields && waiting_ < expected_; ++idle) {
    sync_mutex_.Unlock();
    std::this_thread::yield();
    const uint64_t waited = options_.clock->MonotonicNanos() - start;
    sync_mutex_.Lock();
    if (waited > last_sync_nanos_) {
      gather_debt_ = std::min(gather_debt_ + kSlowGatherDebt, kGatherDebtMax);
      if (gather_debt_ == kGatherDebtMax) syncs_without_gathering_ = kSyncsWithoutGathering;
      return;
    }
    if (waiting_ > waiting) idle = 0;
    waiting = waiting_;
  }
  gather_debt_ = std::max(gather_debt_ - 1, 0);
}

void Writer::SyncForAll() {
  is_syncing_ = true;
  // Background work only needs complete segments. Then the active one is not synced: the kernel
  // would write its prepared pages, and the next records would make them dirty again.
  if (OffsetOf(wanted_) > 0) Gather();
  const bool needs_active = OffsetOf(wanted_) > 0;
  // Read the position before the list. Then `unsynced_` contains every segment up to this
  // position.
  const Position covered = covered_ = needs_active ? appended() : wanted_;
  wanted_ = 0;
  covered_waiters_ = std::exchange(waiting_, 0);
  std::vector<std::shared_ptr<Segment>> segments;
  for (const std::shared_ptr<Segment>& segment : unsynced_) {
    if (MakePosition(segment->number(), 0) < covered) segments.push_back(segment);
  }
  sync_mutex_.Unlock();

  const uint64_t start = options_.clock->MonotonicNanos();
  const absl::Status status = SyncSegments(segments);
  const uint64_t end = options_.clock->MonotonicNanos();

  sync_mutex_.Lock();
  is_syncing_ = false;
  if (needs_active) {
    last_sync_nanos_ = end - start;
    burst_.NoteSync(last_sync_nanos_);
    expected_ = waiting_ + covered_waiters_;
  }
  if (status.ok()) {
    durable_.store(covered, std::memory_order_release);
    std::erase_if(unsynced_, [&](const std::shared_ptr<Segment>& segment) {
      return segment->number() < SegmentOf(covered);
    });
  } else {
    sync_failure_ = vfs::SyncFailure("the log", status);
  }
  syncs_.fetch_add(1, std::memory_order_release);
  sync_done_.SignalAll();
}

absl::Status Writer::SyncTo(Position position) {
  sync_mutex_.Lock();
  if (durable() < position && sync_failure_.ok()) {
    if (position <= covered_) {
      ++covered_waiters_;
    } else {
      ++waiting_;
      wanted_ = std::max(wanted_, position);
    }
  }
  while (durable() < position && sync_failure_.ok()) {
    if (!is_syncing_) {
      SyncForAll();
      continue;
    }
    const uint64_t ended = syncs();
    const auto writers = static_cast<uint32_t>(expected_);
    sync_mutex_.Unlock();
    poller_.Await(writers, [&] { return syncs() != ended; });
    if (durable() >= position) return absl::OkStatus();
    sync_mutex_.Lock();
    while (syncs() == ended) sync_done_.Wait(sync_mutex_);
  }
  const absl::Status failure = sync_failure_;
  sync_mutex_.Unlock();
  return failure;
}

void Writer::SyncTo(Position position, std::function<void(absl::Status)> done) {
  MutexLock lock(sync_mutex_);
  requests_.push_back({position, std::move(done)});
  const uint64_t now_nanos = options_.clock->MonotonicNanos();
  if (is_serving_) return burst_.NoteRequest(now_nanos);
  const absl::Duration delay = burst_.Begin(now_nanos);
  is_serving_ = true;
  options_.executor->Submit(Priority::kHigh, [this, delay] {
    if (delay > absl::ZeroDuration()) options_.clock->SleepFor(delay);
    ServeRequests();
  });
}

void Writer::ServeRequests() {
  std::vector<SyncRequest> requests;
  {
    MutexLock lock(sync_mutex_);
    requests.swap(requests_);
  }
  Position position = 0;
  for (const SyncRequest& request : requests) position = std::max(position, request.position);
  const absl::Status status = SyncTo(position);
  for (const SyncRequest& request : requests) request.done(status);
  MutexLock lock(sync_mutex_);
  is_serving_ = !requests_.empty();
  if (is_serving_) options_.executor->Submit(Priority::kHigh, [this] { ServeRequests(); });
  sync_done_.SignalAll();
}

void Writer::WaitForSyncs() {
  MutexLock lock(sync_mutex_);
  while (is_serving_) {
    sync_mutex_.Unlock();
    const bool helped = options_.executor->HelpOnce();
    sync_mutex_.Lock();
    if (!helped && is_serving_) sync_done_.Wait(sync_mutex_);
  }
}

}  // namespace nokv::log
