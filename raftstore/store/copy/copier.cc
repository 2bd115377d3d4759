#include "raftstore/store/copy/copier.h"

#include "raftstore/store/runtime/shortage.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kSecondNanos = 1'000'000'000;
constexpr uint64_t kBurstNanos = kSecondNanos / 5;
constexpr uint64_t kTaskNanos = kSecondNanos / 2;  // In the background, for one task.
constexpr uint64_t kRetryNanos = kSecondNanos / 5;
constexpr uint64_t kUnreachableNanos = 5 * kSecondNanos;  // Then the copy begins again.
constexpr uint64_t kKeepNanos = 5 * kSecondNanos;
constexpr uint64_t kSlowNanos = kSecondNanos;  // A response that takes longer was too large.
constexpr uint64_t kReadBytesMin = 64 << 10;
constexpr uint64_t kReadBytesMax = 1 << 20;

// Whether the same request may succeed later. The other store may be unreachable or busy, or a
// message was damaged on its way.
bool MayPass(const absl::Status& status) {
  return !absl::IsUnimplemented(status) && !absl::IsInvalidArgument(status) &&
         !absl::IsFailedPrecondition(status);
}

TimeLimit LimitOfTask(Clock& clock) {
  return {.clock = &clock, .end_nanos = clock.MonotonicNanos() + kTaskNanos};
}

absl::Status Malformed() { return DataLossError("the other store's answer is malformed"); }

// Whether the next rows can begin at `next`, after rows from `start` on. They must lie before `end`
// (empty: no end). Otherwise the copy would delete rows of other regions, or never finish.
bool CanContinueAt(std::string_view next, std::string_view start, std::string_view end) {
  return next > start && (end.empty() || next < end);
}

// Checks that the ranges' end keys rise from `start` and stay below `end`. The last may be empty.
absl::Status CheckRanges(const raft::v1::RowHashes& hashes, std::string_view start,
                         std::string_view end) {
  const int count = hashes.ranges_size();
  if (count == 0) return Malformed();
  for (int i = 0; i < count; ++i) {
    const std::string& next = hashes.ranges(i).end_key();
    const bool is_end = next.empty() && i == count - 1;
    if (!is_end && !CanContinueAt(next, start, end)) return Malformed();
    if (hashes.ranges(i).size_bytes() == UINT64_MAX) return Malformed();
    start = next;
  }
  return absl::OkStatus();
}

absl::Status WriteChanges(DB& db, const WriteBatch& changes) {
  return changes.empty() ? absl::OkStatus() : db.Write(changes, {.never_wait = true});
}

}  // namespace

void Copier::Begin(RegionId region, StoreId from, const raft::v1::OpenCopy& open) {
  Stop();
  copy_.region.id = last_region_ = region;
  from_ = from;
  received_bytes_ = 0;
  step_ = Step::kOpen;
  family_ = 0;
  raft::v1::CopyRequest request;
  *request.mutable_open() = open;
  Send(std::move(request));
}

void Copier::Stop() {
  ++run_;
  is_waiting_ = false;
  copy_ = {};
  call_.reset();
  hashed_.clear();
  here_ = {};
  received_ = {};
  if (ingest_ == nullptr) return;
  // Removing the files of the load may wait for the disk.
  background_.Submit(Priority::kLow, [ingest = std::exchange(ingest_, nullptr)] {});
}

void Copier::Fail(std::string_view why) {
  shared_.copy_failure = why;
  Stop();
  events_.on_failed(last_region_);
}

void Copier::Run() {
  if (region() == 0) return;
  const bool has_failed = call_.has_value() && !call_->is_sent;
  if (has_failed && shared_.now_nanos - call_->sent_nanos >= kRetryNanos) Try();
  // A store with a full disk may need the copy much later. The other one should not wait for that.
  const bool is_silent = shared_.now_nanos - told_nanos_ >= kKeepNanos;
  if (is_silent && step_ != Step::kOpen && !shared_.is_disk_full()) {
    raft::v1::CopyRequest keep;
    keep.mutable_keep()->set_copy_id(copy_id_);
    Tell(std::move(keep));
  }
  Continue();
}

void Copier::Continue() {
  if (is_waiting_ || region() == 0 || shared_.is_disk_full() || is_paused()) return;
  raft::v1::CopyRequest request;
  switch (step_) {
    case Step::kOpen:
      return;
    case Step::kLook:
      return Look();
    case Step::kCompare:
      return Compare();
    case Step::kWrite:
      return Write();
    case Step::kLocks:
      return CollectLocks();
    case Step::kHash: {
      raft::v1::HashRows& hash = *request.mutable_hash();
      hash.set_copy_id(copy_id_);
      hash.set_family(family_);
      hash.set_start_key(next_);
      return Send(std::move(request));
    }
    case Step::kRead: {
      raft::v1::ReadRows& read = *request.mutable_read();
      read.set_copy_id(copy_id_);
      read.set_family(family_);
      read.set_start_key(wanted_.start);
      read.set_end_key(wanted_.end);
      read.set_bytes_max(read_bytes_max_);
      asked_nanos_ = shared_.now_nanos;
      return Send(std::move(request));
    }
  }
}

bool Copier::is_paused() const {
  return std::max(resume_nanos_, shared_.copies_resume_nanos) > shared_.now_nanos + kBurstNanos;
}

// Sends a request whose response continues the copy.
void Copier::Send(raft::v1::CopyRequest request) {
  is_waiting_ = true;
  call_ = Call{.request = std::move(request)};
  Try();
}

void Copier::Try() {
  call_->is_sent = true;
  call_->sent_nanos = shared_.now_nanos;
  Transmit(call_->request, [this, mailbox = mailbox_,
                            run = run_](absl::StatusOr<raft::v1::CopyResponse> reply) {
    auto response = std::make_shared<absl::StatusOr<raft::v1::CopyResponse>>(std::move(reply));
    mailbox->Post([this, run, response] {
      if (run == run_) TakeReply(*response);
    });
  });
}

// Sends a request that needs no response.
void Copier::Tell(raft::v1::CopyRequest request) {
  Transmit(std::move(request), [](const absl::StatusOr<raft::v1::CopyResponse>&) {});
}

// If the request gets lost, the other store closes the copy a little later.
void Copier::TellToClose() {
  raft::v1::CopyRequest request;
  request.mutable_close()->set_copy_id(copy_id_);
  Tell(std::move(request));
}

void Copier::Transmit(raft::v1::CopyRequest request, CopyReply done) {
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_region_id(region());
  request.set_store_id(shared_.ident.store_id);
  told_nanos_ = shared_.now_nanos;
  ask_(from_, std::move(request), std::move(done));
}

// Run() repeats a failed call. If the error is permanent, or lasts for `kUnreachableNanos`, Fail()
// ends the copy, which begins again later.
void Copier::TakeReply(absl::StatusOr<raft::v1::CopyResponse>& reply) {
  absl::Status status = reply.status();
  if (status.ok()) {
    const uint64_t nanos = shared_.now_nanos - call_->sent_nanos;
    call_.reset();
    is_waiting_ = false;
    if (reply->has_rows()) AdaptTo(nanos);
    status = Take(*reply);
    return status.ok() ? Continue() : Fail(StdView(status.message()));
  }
  call_->is_sent = false;
  uint64_t& since_nanos = call_->failing_since_nanos;
  if (since_nanos == 0) since_nanos = shared_.now_nanos;
  const bool is_over = shared_.now_nanos - since_nanos > kUnreachableNanos;
  if (is_over || !MayPass(status)) Fail(StdView(status.message()));
}

// Asks for fewer rows if a response took long, so that a slow link can't make calls fail.
void Copier::AdaptTo(uint64_t nanos) {
  if (nanos > kSlowNanos) {
    read_bytes_max_ = std::max(read_bytes_max_ / 2, kReadBytesMin);
  } else if (nanos < kSlowNanos / 2) {
    read_bytes_max_ = std::min(read_bytes_max_ * 2, kReadBytesMax);
  }
}

absl::Status Copier::Take(raft::v1::CopyResponse& response) {
  if (response.has_refusal()) {
    return FailedPreconditionError("{}", response.refusal().message());
  }
  if (response.has_opened() && step_ == Step::kOpen) return TakeOpened(response.opened());
  if (response.has_hashes() && step_ == Step::kHash) {
    RETURN_IF_ERROR(CheckRanges(response.hashes(), next_, bounds_.end));
    const auto& ranges = response.hashes().ranges();
    hashed_.assign(ranges.begin(), ranges.end());
    step_ = Step::kCompare;
    return absl::OkStatus();
  }
  if (response.has_rows() && step_ == Step::kRead) return TakeRows(*response.mutable_rows());
  return Malformed();
}

absl::Status Copier::TakeOpened(const raft::v1::OpenedCopy& opened) {
  ASSIGN_OR_RETURN(RegionMeta region, DecodeRegionMeta(opened.region()));
  if (region.id != copy_.region.id || opened.index() == 0) return Malformed();
  copy_ = {.region = std::move(region), .index = opened.index(), .term = opened.term()};
  copy_id_ = opened.copy_id();
  if (!events_.on_opened(copy_)) {
    TellToClose();
    return FailedPreconditionError("region {} can't be replaced now", copy_.region.id);
  }
  bounds_ = {.start = EncodedBound(copy_.region.start_key),
             .end = EncodedBound(copy_.region.end_key)};
  next_ = bounds_.start;
  step_ = Step::kLook;
  return absl::OkStatus();
}

// Takes the first rows of `wanted_`, or all of them.
absl::Status Copier::TakeRows(raft::v1::Rows& rows) {
  if (!rows.end_key().empty() && !CanContinueAt(rows.end_key(), wanted_.start, wanted_.end)) {
    return Malformed();
  }
  const uint64_t bytes = rows.rows().size();
  shared_.statistics.copied_in_bytes += bytes;
  received_bytes_ += bytes;
  received_.range = wanted_;
  if (!rows.end_key().empty()) received_.range.end = rows.end_key();
  received_.rows = std::make_shared<const std::string>(std::move(*rows.mutable_rows()));
  received_.done_bytes = 0;
  wanted_.start = rows.end_key();
  // A load costs several syncs, which is too much for a small region.
  const bool is_small = wanted_.start.empty() && bytes < shared_.options.copy_load_bytes;
  if (is_new_range_ && ingest_ == nullptr && !is_small) {
    ingest_ = std::make_shared<RowIngest>(shared_.db, shared_.options.copy_load_bytes);
  }
  ingest_ == nullptr ? Write() : Ingest();
  return absl::OkStatus();
}

RowRange Copier::RangeFrom(std::string start, const std::string& end) const {
  return {.family = families_.Of(static_cast<mvcc::Family>(family_)),
          .start = std::move(start),
          .end = end.empty() ? bounds_.end : end};
}

void Copier::InBackground(std::function<std::function<void()>()> work) {
  is_waiting_ = true;
  ++tasks_;
  background_.Submit(Priority::kLow,
                     [this, mailbox = mailbox_, run = run_, work = std::move(work)] {
                       mailbox->Post([this, run, then = work()] {
                         --tasks_;
                         if (run != run_) return;
                         is_waiting_ = false;
                         then();
                         Continue();
                       });
                     });
}

void Copier::Look() {
  InBackground([this, &db = shared_.db, range = RangeFrom(next_, {})] {
    const absl::StatusOr<bool> has_rows = HasRows(db, range);
    return [this, range, has_rows] {
      if (!has_rows.ok()) return Fail(StdView(has_rows.status().message()));
      step_ = *has_rows ? Step::kHash : Step::kRead;
      is_new_range_ = !*has_rows;
      wanted_ = range;
      wanted_next_.clear();
    };
  });
}

// Hashes a part of the next range here, or all of it.
void Copier::Compare() {
  const raft::v1::RowRange& there = hashed_.front();
  // One byte more than the other store has: if there are more rows here, the ranges differ.
  InBackground([this, &db = shared_.db, &clock = shared_.clock, chunk = here_,
                range = RangeFrom(next_, there.end_key()),
                bytes_max = there.size_bytes() + 1]() mutable {
    if (chunk.next.empty()) chunk.next = range.start;
    const absl::Status status = HashMore(db, range, bytes_max, LimitOfTask(clock), chunk);
    return [this, status, chunk] {
      if (!status.ok()) return Fail(StdView(status.message()));
      here_ = chunk;
      TakeHash();
    };
  });
}

void Copier::TakeHash() {
  const raft::v1::RowRange& there = hashed_.front();
  if (!here_.next.empty() && here_.size_bytes <= there.size_bytes()) return;  // Compare() goes on.
  const bool is_equal = here_.next.empty() && here_.hash == there.hash();
  const std::string next = there.end_key();
  here_ = {};
  hashed_.pop_front();
  if (is_equal) return GoTo(next);
  wanted_ = RangeFrom(next_, next);
  wanted_next_ = next;
  is_new_range_ = false;
  step_ = Step::kRead;
}

// Continues with the rows from `next` on, or with the next family if `next` is empty.
void Copier::GoTo(std::string next) {
  next_ = std::move(next);
  step_ = hashed_.empty() ? Step::kLook : Step::kCompare;
  if (!next_.empty()) return;
  hashed_.clear();
  next_ = bounds_.start;
  step_ = ++family_ < mvcc::kFamilies ? Step::kLook : Step::kLocks;
}

void Copier::CollectLocks() {
  RowRange range = bounds_;
  range.family = families_.Of(mvcc::Family::kLock);
  InBackground([this, &db = shared_.db, range] {
    const absl::StatusOr<std::vector<std::string>> locks = ReadKeys(db, range);
    return [this, locks] {
      if (!locks.ok()) return Fail(StdView(locks.status().message()));
      RegionCopy copy = copy_;
      copy.is_complete = true;
      TellToClose();
      Stop();
      shared_.copy_failure.clear();
      events_.on_copied(std::move(copy), *locks);
    };
  });
}

// Writes what differs in the received rows, or a part of it.
void Copier::Write() {
  InBackground([this, &db = shared_.db, &clock = shared_.clock, received = received_] {
    const std::string_view rows = std::string_view(*received.rows).substr(received.done_bytes);
    absl::StatusOr<RowChanges> found = Difference(db, received.range, rows, LimitOfTask(clock));
    if (!found.ok()) {
      return std::function([this, status = found.status()] { TakeWritten(status, {}, 0); });
    }
    const absl::Status status = WriteChanges(db, found->changes);
    return std::function([this, status, next = found->next, done_bytes = found->done_bytes] {
      TakeWritten(status, next, done_bytes);
    });
  });
}

// `next` is the first key that is left, after `done_bytes` of rows.
void Copier::TakeWritten(const absl::Status& status, const std::string& next, size_t done_bytes) {
  step_ = Step::kWrite;
  if (IsShortage(status)) return PauseForShortage();
  if (!status.ok()) return Fail(StdView(status.message()));
  if (!next.empty()) {
    received_.range.start = next;
    received_.done_bytes += done_bytes;
    return;
  }
  FinishRows();
  step_ = Step::kRead;
  if (wanted_.start.empty()) GoTo(wanted_next_);
}

// The received rows are written. If that took long, clients may be waiting for the same processors
// and disks, here or at the other store. So copies then use about half of the time, but they never
// pause for more than 1.5 times the time that the limit requires. Without pauses, reads of rows
// that are not in memory could take all operations that some disks allow, and syncs of the log
// would wait.
void Copier::FinishRows() {
  const uint64_t bytes = received_.rows->size();
  const uint64_t rate = std::max<uint64_t>(shared_.copy_bytes_per_second, 1);
  const uint64_t nanos_min = bytes * kSecondNanos / rate;
  const uint64_t took_nanos = shared_.now_nanos - asked_nanos_;
  shared_.copies_resume_nanos =
      std::max(shared_.copies_resume_nanos, shared_.now_nanos) +
      std::clamp(2 * took_nanos, nanos_min, 3 * nanos_min / 2) +
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.db.WriteDelay(bytes)));
  received_ = {};
}

// The engine is behind, or the disk is full. Run() tries again.
void Copier::PauseForShortage() {
  resume_nanos_ = std::max(resume_nanos_, shared_.now_nanos + 2 * kBurstNanos);
}

// Adds the received rows to a load. The last ones also end it, so that the next step finds them.
void Copier::Ingest() {
  InBackground([this, ingest = ingest_, received = received_, is_last = wanted_.start.empty()] {
    absl::Status status = ingest->Add(received.range, *received.rows);
    if (status.ok() && is_last) status = ingest->Commit();
    return [this, status] { TakeIngested(status); };
  });
}

void Copier::TakeIngested(const absl::Status& status) {
  FinishRows();
  if (status.ok() && !wanted_.start.empty()) return;  // Ask for more.
  ingest_.reset();
  if (IsShortage(status)) {
    // The rows since the last load are lost. Look() finds out which ones are here.
    step_ = Step::kLook;
    return PauseForShortage();
  }
  status.ok() ? GoTo(wanted_next_) : Fail(StdView(status.message()));
}

}  // namespace nokv::store
