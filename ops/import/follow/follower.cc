#include "ops/import/follow/follower.h"

#include "ops/import/follow/copy_directory.h"
#include "ops/import/follow/full_copy.h"
#include "ops/import/follow/receiver.h"
#include "ops/import/follow/replica.h"
#include "ops/import/follow/shipper.h"
#include "ops/import/follow/source_watch.h"

#include <utility>

namespace nokv::backup {
namespace {

// The target has caught up if it has all that the source had this long ago. It is behind again
// only above the second number, so that the state doesn't flicker.
constexpr double kCaughtUpSeconds = 1;
constexpr double kBehindSeconds = 1.5;
constexpr uint64_t kShowPeriodNanos = 100'000'000;
// Before the end, the source is watched for writes for this long.
constexpr uint64_t kQuietNanos = 1'000'000'000;
// The end fails after this long without progress: without a connection, and with one.
constexpr uint64_t kUnreachableNanos = 3'000'000'000;
constexpr uint64_t kStalledNanos = 60'000'000'000;

absl::Status WithAdvice(const absl::Status& status, std::string_view advice) {
  return {status.code(), AbslView(fmt::format("{}\n{}", StdView(status.message()), advice))};
}

class Follower {
 public:
  Follower(const FollowOptions& options, CopyDirectory& directory, Unsupported* unsupported,
           Progress& progress)
      : options_(options), directory_(directory), unsupported_(unsupported), progress_(progress) {}

  absl::StatusOr<FollowResult> Run();

 private:
  // The state after the user has asked for the end.
  struct Ending {
    uint64_t asked_nanos = 0;
    uint64_t progress_nanos = 0;             // When the replica last got bytes.
    std::optional<OffsetSample> first = {};  // The first sample after `asked_nanos`.
  };

  absl::Status Prepare();
  absl::Status Follow();
  absl::Status Take(Piece piece);
  absl::Status CopyAnew(Piece start);
  absl::Status Apply(std::string_view bytes);
  void StartShipping();
  void Show(FollowState state, const std::optional<Lag>& lag);
  void ShowStanding();
  absl::Status NoticeSignal();
  absl::Status FindEnd();
  absl::Status AwaitShipper(uint64_t offset);
  absl::StatusOr<FollowResult> Finish();

  uint64_t now_nanos() const { return options_.clock.MonotonicNanos(); }

  const FollowOptions& options_;
  CopyDirectory& directory_;
  Unsupported* const unsupported_;
  Progress& progress_;
  std::unique_ptr<Replica> replica_;  // Null while a full copy is needed.
  std::optional<Shipper> shipper_;
  std::optional<Receiver> receiver_;
  std::optional<SourceWatch> watch_;

  std::optional<FollowState> state_;
  uint64_t next_show_nanos_ = 0;
  bool has_caught_up_ = false;  // Since the last full copy.
  std::optional<Ending> ending_;
  std::optional<uint64_t> end_offset_;
};

absl::StatusOr<FollowResult> Follower::Run() {
  RETURN_IF_ERROR(Prepare());
  if (!options_.finishes_now) RETURN_IF_ERROR(Follow());
  return Finish();
}

absl::Status Follower::Prepare() {
  if (options_.finishes_now && !directory_.position()) {
    return NotFoundError("{} has no complete copy of a server\nrun the import without --finish",
                         options_.database.directory);
  }
  if (options_.cluster) {
    ASSIGN_OR_RETURN(const RestoreRecord record, directory_.ReadRestore());
    RETURN_IF_ERROR(CheckClusterIsFree(options_, record));
  }
  if (!directory_.position()) return absl::OkStatus();
  if (!options_.skips_unsupported) {
    RETURN_IF_ERROR(SkippedKeys(directory_.copy()).Report(unsupported_));
    if (!unsupported_->kinds().empty()) {
      return FailedPreconditionError("an earlier run has left out unsupported content");
    }
  }
  ASSIGN_OR_RETURN(replica_, Replica::Open(options_, directory_, unsupported_, progress_));
  return absl::OkStatus();
}

absl::Status Follower::Follow() {
  progress_.BeginStep("waiting for the source", 0);
  receiver_.emplace(options_, directory_.position(), directory_.scratch_path(), progress_);
  if (options_.follows) watch_.emplace(options_);
  while (!end_offset_ || replica_ == nullptr || replica_->position().offset < *end_offset_) {
    ASSIGN_OR_RETURN(std::optional<Piece> piece, receiver_->Take());
    if (piece) {
      RETURN_IF_ERROR(Take(*std::move(piece)));
    } else {
      if (replica_ != nullptr) replica_->RemoveSomeGarbage();
      Pause(options_);
    }
    if (shipper_) RETURN_IF_ERROR(shipper_->is_finished().status());
    if (watch_ && now_nanos() >= next_show_nanos_) ShowStanding();
    RETURN_IF_ERROR(ending_ ? FindEnd() : NoticeSignal());
  }
  return absl::OkStatus();
}

absl::Status Follower::Take(Piece piece) {
  if (piece.kind == Piece::Kind::kFileBegins) return CopyAnew(std::move(piece));
  if (replica_ == nullptr) return absl::OkStatus();
  if (piece.kind == Piece::Kind::kBytes) return Apply(piece.bytes);
  replica_->set_id(piece.id);
  if (!options_.follows && !end_offset_) end_offset_ = piece.offset;
  StartShipping();
  return absl::OkStatus();
}

absl::Status Follower::CopyAnew(Piece start) {
  if (ending_) return UnavailableError("the source no longer has the last changes");
  shipper_.reset();
  replica_.reset();
  has_caught_up_ = false;
  Show(FollowState::kCopying, std::nullopt);
  for (std::optional<Piece> next = std::move(start); next;) {
    ASSIGN_OR_RETURN(
        next, FullCopy(options_, *receiver_, progress_).Store(*next, directory_, unsupported_));
  }
  ASSIGN_OR_RETURN(replica_, Replica::Open(options_, directory_, unsupported_, progress_));
  if (!options_.follows) end_offset_ = replica_->position().offset;
  StartShipping();
  return absl::OkStatus();
}

absl::Status Follower::Apply(std::string_view bytes) {
  absl::Status status = replica_->Apply(bytes);
  if (shipper_) shipper_->NoteApplied(replica_->position().offset);
  if (ending_) ending_->progress_nanos = now_nanos();
  if (!absl::IsAborted(status) || ending_) return status;
  progress_.Say(fmt::format("a new full copy begins, because a command can't be applied: {}",
                            StdView(status.message())));
  shipper_.reset();
  replica_.reset();
  has_caught_up_ = false;
  receiver_->AskForFullCopy();
  Show(FollowState::kCopying, std::nullopt);
  return absl::OkStatus();
}

void Follower::StartShipping() {
  if (!options_.cluster || shipper_) return;
  shipper_.emplace(options_, directory_.copy(), replica_->position().offset, progress_);
}

void Follower::Show(FollowState state, const std::optional<Lag>& lag) {
  if (options_.follows && (std::exchange(state_, state) != state || lag)) options_.show(state, lag);
}

void Follower::ShowStanding() {
  next_show_nanos_ = now_nanos() + kShowPeriodNanos;
  if (replica_ == nullptr || (options_.cluster && !shipper_)) return;
  Position done = replica_->position();
  if (shipper_) {
    const std::optional<uint64_t> shipped = shipper_->shipped_offset();
    if (!shipped) return Show(FollowState::kCopying, std::nullopt);
    done.offset = *shipped;
  }
  const std::optional<Standing> standing = watch_->Compare(done);
  const std::optional<Lag> lag = standing ? std::optional(standing->lag) : std::nullopt;
  if (ending_) return Show(FollowState::kFinishing, lag);
  if (!standing || !receiver_->is_connected()) {
    if (state_ && state_ != FollowState::kCopying) Show(FollowState::kDisconnected, std::nullopt);
    return;
  }
  const double limit = state_ == FollowState::kCaughtUp ? kBehindSeconds : kCaughtUpSeconds;
  if (standing->stale_seconds.value_or(limit) >= limit) return Show(FollowState::kBehind, lag);
  has_caught_up_ = true;
  receiver_->NoteCaughtUp();
  Show(FollowState::kCaughtUp, lag);
}

absl::Status Follower::NoticeSignal() {
  absl::Status status = progress_.Advance(0);
  if (status.ok() || !options_.follows) return status;
  if (!has_caught_up_) return absl::CancelledError("stopped before the copy has caught up");
  ending_ = Ending{.asked_nanos = now_nanos(), .progress_nanos = now_nanos()};
  replica_->WatchWrites();
  Show(FollowState::kFinishing, std::nullopt);
  return absl::OkStatus();
}

// The end is the source's offset a second after the signal.
absl::Status Follower::FindEnd() {
  progress_.Advance(0).IgnoreError();
  const std::optional<Standing> standing = watch_->Compare(replica_->position());
  if (standing && !end_offset_ && standing->newest.asked_nanos >= ending_->asked_nanos) {
    const OffsetSample& newest = standing->newest;
    if (!ending_->first) ending_->first = newest;
    if (newest.asked_nanos >= ending_->first->asked_nanos + kQuietNanos) {
      end_offset_ = newest.offset;
    }
  }
  const bool is_connected = standing && receiver_->is_connected();
  if (now_nanos() - ending_->progress_nanos < (is_connected ? kStalledNanos : kUnreachableNanos)) {
    return absl::OkStatus();
  }
  return UnavailableError("{} can't be reached, so the copy may lack its last changes",
                          options_.source.address.Name());
}

absl::Status Follower::AwaitShipper(uint64_t offset) {
  shipper_->Finish();
  while (true) {
    ASSIGN_OR_RETURN(const bool is_finished, shipper_->is_finished());
    if (is_finished) return absl::OkStatus();
    const absl::Status signal = progress_.Advance(0);
    if (!ending_) RETURN_IF_ERROR(signal);
    const uint64_t shipped = shipper_->shipped_offset().value_or(offset);
    if (ending_ && shipped < offset) Show(FollowState::kFinishing, Lag{.bytes = offset - shipped});
    Pause(options_);
  }
}

absl::StatusOr<FollowResult> Follower::Finish() {
  receiver_.reset();
  watch_.reset();
  const FollowResult result{
      .keys = replica_->keys(),
      .offset = replica_->position().offset,
      .source_was_written = ending_ && replica_->last_write_offset() > ending_->first->offset};
  StartShipping();
  replica_.reset();

  if (shipper_) RETURN_IF_ERROR(AwaitShipper(result.offset));
  shipper_.reset();
  if (options_.skips_unsupported) {
    RETURN_IF_ERROR(SkippedKeys(directory_.copy()).Report(unsupported_));
  }
  if (!options_.cluster) {
    progress_.BeginStep("finishing the directory", 0);
    RETURN_IF_ERROR(directory_.Finish());
  } else if (const absl::Status removed = directory_.Remove(); !removed.ok()) {
    progress_.Say(fmt::format("files remain in {}: {}", options_.database.directory,
                              StdView(removed.message())));
  }
  return result;
}

}  // namespace

absl::StatusOr<FollowResult> CopyServer(const FollowOptions& options, Unsupported* unsupported,
                                        Progress& progress) {
  const std::string& path = options.database.directory;
  const absl::StatusOr<std::unique_ptr<CopyDirectory>> opened = CopyDirectory::Open(options);
  if (!opened.ok()) {
    return WithAdvice(opened.status(),
                      fmt::format("{} needs an empty or absent directory, on a disk with space, "
                                  "that no other process uses",
                                  options.cluster ? "--staging" : "--workdir"));
  }
  CopyDirectory& directory = **opened;
  absl::StatusOr<FollowResult> result = Follower(options, directory, unsupported, progress).Run();
  if (result.ok()) return result;
  absl::Status status = result.status();
  if (absl::IsResourceExhausted(status)) {
    status = WithAdvice(status, fmt::format("{} or the cluster needs more disk space", path));
  }
  if (directory.is_worthless()) {
    directory.Remove().IgnoreError();
    return WithAdvice(status, "nothing was imported");
  }
  if (absl::IsAlreadyExists(status)) return status;  // The cluster is open, and has data.
  if (!directory.position()) {
    return WithAdvice(status, "the import is not complete; the next run begins again");
  }
  if (absl::IsUnavailable(status) && !options.finishes_now) {
    status = WithAdvice(status, "if the source is gone for good, --finish keeps the copy as it is");
  }
  return WithAdvice(
      status,
      fmt::format(
          "the import is not complete, and {} stays in restore mode; the same command continues it",
          options.cluster ? "the cluster" : path));
}

}  // namespace nokv::backup
