#include "ops/import/follow/follower.h"

#include "ops/import/follow/copy_directory.h"
#include "ops/import/follow/feed.h"
#include "ops/import/follow/full_copy.h"
#include "ops/import/follow/replica.h"
#include "ops/import/follow/shipper.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace nokv::backup {
namespace {

// The target has caught up if it has all that the source had this long ago. It is behind again
// only above the second number, so that the state doesn't flicker.
constexpr double kCaughtUpSeconds = 1;
constexpr double kBehindSeconds = 1.5;
constexpr uint64_t kShowPeriodNanos = 100'000'000;
constexpr int kSlotChecksMax = 30;  // One a second, for longer than a failover takes.

absl::Status WithAdvice(const absl::Status& status, std::string_view advice) {
  return {status.code(), AbslView(fmt::format("{}\n{}", StdView(status.message()), advice))};
}

class Follower {
 public:
  Follower(FollowOptions options, CopyDirectory& directory, Unsupported* unsupported,
           Progress& progress)
      : options_(std::move(options)),
        directory_(directory),
        unsupported_(unsupported),
        progress_(progress) {}

  absl::StatusOr<FollowResult> Run();

 private:
  using Question = std::function<absl::Status(const std::atomic<bool>& is_stopped)>;

  void StartThreads(size_t count);
  absl::Status Await(const Question& question);
  absl::Status Prepare();
  absl::Status Discover();
  absl::Status OpenReplica();
  absl::Status Follow();
  bool HasEnded() const;
  absl::Status CheckSlots();
  absl::Status Take(size_t shard, const Piece& piece);
  absl::Status CopyAnew();
  absl::Status Apply(size_t shard, std::string_view bytes);
  void StartShipping();
  void Show(FollowState state, const std::optional<Lag>& lag);
  void ShowStanding();
  absl::Status NoticeSignal();
  absl::Status FindEnd();
  absl::Status AwaitShipper(uint64_t offset);
  absl::StatusOr<FollowResult> Finish();

  uint64_t now_nanos() const { return options_.clock.MonotonicNanos(); }

  uint64_t applied_offset() const { return SumOfOffsets(replica_->positions()); }

  FollowOptions options_;
  CopyDirectory& directory_;
  Unsupported* const unsupported_;
  Progress& progress_;
  std::unique_ptr<Executor> threads_;
  std::unique_ptr<SourceCluster> shards_;  // Null for a single server.
  std::unique_ptr<Replica> replica_;       // Null while a full copy is needed.
  std::optional<Shipper> shipper_;
  std::deque<Feed> feeds_;

  std::optional<FollowState> state_;
  uint64_t next_show_nanos_ = 0;
  bool has_caught_up_ = false;      // Since the last full copy.
  std::optional<uint64_t> ending_;  // The time at which the user has asked for the end.
};

absl::StatusOr<FollowResult> Follower::Run() {
  StartThreads(1);
  RETURN_IF_ERROR(Prepare());
  if (!options_.finishes_now) RETURN_IF_ERROR(Discover());
  if (!directory_.positions().empty()) RETURN_IF_ERROR(OpenReplica());
  if (!options_.finishes_now) RETURN_IF_ERROR(Follow());
  return Finish();
}

void Follower::StartThreads(size_t count) {
  if (options_.executor != threads_.get()) return;  // The caller has its own.
  threads_ = NewThreadPool(static_cast<int>(count));
  options_.executor = threads_.get();
}

// Asks in the background, so that a signal ends the wait for a silent server.
absl::Status Follower::Await(const Question& question) {
  absl::Status status;
  std::atomic<bool> is_done = false;
  Repeater task(*options_.executor);
  task.Start([&] {
    status = question(task.is_stopped());
    is_done.store(true);
    return false;
  });
  while (!is_done.load()) {
    RETURN_IF_ERROR(progress_.Advance(0));
    Pause(options_);
  }
  if (!absl::IsUnavailable(status)) return status;
  return CannotCopy(options_.source, status, shards_ != nullptr);
}

absl::Status Follower::Prepare() {
  if (options_.finishes_now && directory_.positions().empty()) {
    return NotFoundError("{} has no complete copy of a server\nrun the import without --finish",
                         options_.database.directory);
  }
  if (options_.cluster) {
    ASSIGN_OR_RETURN(const RestoreRecord record, directory_.ReadRestore());
    RETURN_IF_ERROR(CheckClusterIsFree(options_, record));
  }
  if (directory_.positions().empty()) return absl::OkStatus();
  if (!options_.skips_unsupported) {
    RETURN_IF_ERROR(SkippedKeys(directory_.copy()).Report(unsupported_));
    if (!unsupported_->kinds().empty()) {
      return FailedPreconditionError("an earlier run has left out unsupported content");
    }
  }
  return absl::OkStatus();
}

// Makes one feed for each master.
absl::Status Follower::Discover() {
  progress_.BeginStep("waiting for the source", 0);
  const auto discover = [this](const std::atomic<bool>& is_stopped) -> absl::Status {
    ASSIGN_OR_RETURN(
        shards_, SourceCluster::Discover(options_.source, options_.clock, progress_, is_stopped));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(Await(discover));
  const size_t count = shards_ == nullptr ? 1 : shards_->size();
  StartThreads(2 * count + 1);
  for (size_t i = 0; i < count; ++i) feeds_.emplace_back(options_, shards_.get(), i, progress_);
  const Positions& stored = directory_.positions();
  const auto has_same_slots = [](const Position& position, const Feed& feed) {
    return position.slots_checksum == feed.file_position().slots_checksum;
  };
  if (stored.empty() ||
      std::equal(stored.begin(), stored.end(), feeds_.begin(), feeds_.end(), has_same_slots)) {
    return absl::OkStatus();
  }
  return AlreadyExistsError(
      "{} has an unfinished copy of another source, or slots of the Redis Cluster have moved "
      "since\nadd --start-over to replace it",
      options_.database.directory);
}

absl::Status Follower::OpenReplica() {
  ASSIGN_OR_RETURN(replica_,
                   Replica::Open(options_, directory_, shards_.get(), unsupported_, progress_));
  return absl::OkStatus();
}

absl::Status Follower::Follow() {
  for (size_t i = 0; i < feeds_.size(); ++i) {
    std::optional<Position> position;
    if (replica_ != nullptr) position = replica_->positions()[i];
    RETURN_IF_ERROR(feeds_[i].Start(position, directory_.scratch_path()));
  }
  while (!HasEnded()) {
    bool is_idle = true;
    for (size_t i = 0; i < feeds_.size(); ++i) {
      ASSIGN_OR_RETURN(const std::optional<Piece> piece, feeds_[i].Take());
      if (piece) RETURN_IF_ERROR(Take(i, *piece));
      is_idle &= !piece;
    }
    if (is_idle) {
      if (replica_ != nullptr) replica_->RemoveSomeGarbage();
      Pause(options_);
    }
    if (shipper_) RETURN_IF_ERROR(shipper_->is_finished().status());
    if (options_.follows && now_nanos() >= next_show_nanos_) ShowStanding();
    RETURN_IF_ERROR(ending_ ? FindEnd() : NoticeSignal());
  }
  return shards_ == nullptr ? absl::OkStatus() : CheckSlots();
}

bool Follower::HasEnded() const {
  for (size_t i = 0; i < feeds_.size(); ++i) {
    if (replica_ == nullptr || !feeds_[i].HasEnded(replica_->positions()[i])) return false;
  }
  return true;
}

// Each master must still have its slots after its end. Otherwise it may have given keys away.
absl::Status Follower::CheckSlots() {
  if (options_.follows) return shards_->status();  // Each end comes from a checked sample.
  const auto check = [this](const std::atomic<bool>& is_stopped) -> absl::Status {
    for (size_t i = 0; i < shards_->size(); ++i) {
      const Source master = shards_->SourceOf(i);
      ASSIGN_OR_RETURN(const auto link, SourceLink::Open(master, options_.clock, is_stopped));
      RETURN_IF_ERROR(shards_->Check(i, *link));
    }
    return absl::OkStatus();
  };
  for (int attempt = 1;; ++attempt) {
    absl::Status status = Await(check);
    if (!absl::IsUnavailable(status) || attempt == kSlotChecksMax) return status;
    options_.clock.SleepFor(absl::Seconds(1));
  }
}

absl::Status Follower::Take(size_t shard, const Piece& piece) {
  if (piece.kind == Piece::Kind::kFileBegins) return CopyAnew();
  if (replica_ == nullptr) return absl::OkStatus();
  if (piece.kind == Piece::Kind::kBytes) return Apply(shard, piece.bytes);
  replica_->set_id(shard, piece.id);
  StartShipping();
  return absl::OkStatus();
}

absl::Status Follower::CopyAnew() {
  if (ending_) return UnavailableError("the source no longer has the last changes");
  shipper_.reset();
  replica_.reset();
  has_caught_up_ = false;
  Show(FollowState::kCopying, std::nullopt);
  for (bool is_stored = false; !is_stored;) {
    ASSIGN_OR_RETURN(is_stored,
                     FullCopy(options_, feeds_, progress_).Store(directory_, unsupported_));
  }
  RETURN_IF_ERROR(OpenReplica());
  StartShipping();
  return absl::OkStatus();
}

absl::Status Follower::Apply(size_t shard, std::string_view bytes) {
  absl::Status status = replica_->Apply(shard, bytes);
  if (shipper_) shipper_->NoteApplied(applied_offset());
  if (!absl::IsAborted(status) || ending_) return status;
  progress_.Say(fmt::format("a new full copy begins, because a command can't be applied: {}",
                            StdView(status.message())));
  shipper_.reset();
  replica_.reset();
  has_caught_up_ = false;
  feeds_[shard].receiver().AskForFullCopy();
  Show(FollowState::kCopying, std::nullopt);
  return absl::OkStatus();
}

void Follower::StartShipping() {
  if (!options_.cluster || shipper_) return;
  shipper_.emplace(options_, directory_.copy(), applied_offset(), progress_);
}

void Follower::Show(FollowState state, const std::optional<Lag>& lag) {
  if (options_.follows && (std::exchange(state_, state) != state || lag)) options_.show(state, lag);
}

void Follower::ShowStanding() {
  next_show_nanos_ = now_nanos() + kShowPeriodNanos;
  if (replica_ == nullptr || (options_.cluster && !shipper_)) return;
  const uint64_t applied = applied_offset();
  const std::optional<uint64_t> shipped = shipper_ ? shipper_->shipped_offset() : applied;
  if (!shipped) return Show(FollowState::kCopying, std::nullopt);
  const double limit = state_ == FollowState::kCaughtUp ? kBehindSeconds : kCaughtUpSeconds;
  Lag lag;
  bool is_connected = true;
  bool is_behind = false;
  for (size_t i = 0; i < feeds_.size(); ++i) {
    const std::optional<Standing> standing =
        feeds_[i].Compare(replica_->positions()[i], {.applied = applied, .shipped = *shipped});
    is_connected &= standing && feeds_[i].receiver().is_connected();
    if (!standing) continue;
    lag.bytes += standing->lag.bytes;
    lag.seconds = std::max(lag.seconds, standing->lag.seconds);
    is_behind |= standing->stale_seconds.value_or(limit) >= limit;
  }
  if (ending_)
    return Show(FollowState::kFinishing, is_connected ? std::optional(lag) : std::nullopt);
  if (!is_connected) {
    if (state_ && state_ != FollowState::kCopying) Show(FollowState::kDisconnected, std::nullopt);
    return;
  }
  if (is_behind) return Show(FollowState::kBehind, lag);
  has_caught_up_ = true;
  for (Feed& feed : feeds_) feed.NoteCaughtUp();
  Show(FollowState::kCaughtUp, lag);
}

absl::Status Follower::NoticeSignal() {
  absl::Status status = progress_.Advance(0);
  if (status.ok() || !options_.follows) return status;
  if (!has_caught_up_) return absl::CancelledError("stopped before the copy has caught up");
  ending_ = now_nanos();
  replica_->WatchWrites();
  Show(FollowState::kFinishing, std::nullopt);
  return absl::OkStatus();
}

absl::Status Follower::FindEnd() {
  progress_.Advance(0).IgnoreError();
  for (size_t i = 0; i < feeds_.size(); ++i) {
    RETURN_IF_ERROR(feeds_[i].FindEnd(replica_->positions()[i], *ending_));
  }
  return absl::OkStatus();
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
  for (const std::string& name : replica_->DifferingLibraries()) {
    if (!options_.skips_unsupported) {
      return FailedPreconditionError(
          "the masters have not all loaded the same code for the library '{}'\nsend the same "
          "FUNCTION LOAD REPLACE to each master, or add --skip-unsupported to keep the last code",
          name);
    }
    unsupported_->Add(fmt::format("other masters' code of the library '{}'", name), std::nullopt);
  }
  FollowResult result{.keys = replica_->keys(), .offset = applied_offset()};
  for (size_t i = 0; i < feeds_.size(); ++i) {
    result.source_was_written |= feeds_[i].IsLate(replica_->last_write_offset(i));
  }
  for (const Position& each : replica_->positions()) result.is_scanned |= each.id == kScanId;
  feeds_.clear();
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
  // The copy may lack the moved keys, so --finish must not open it.
  if (IsMoveOfSlots(status)) directory.Reset().IgnoreError();
  if (directory.is_worthless()) {
    directory.Remove().IgnoreError();
    return WithAdvice(status, "nothing was imported");
  }
  if (absl::IsAlreadyExists(status)) return status;  // The target has other data.
  if (directory.positions().empty()) {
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
