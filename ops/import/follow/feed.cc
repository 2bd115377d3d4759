#include "ops/import/follow/feed.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

// Before the end, the source is watched for writes for this long.
constexpr uint64_t kQuietNanos = 1'000'000'000;
// The end fails after this long without progress: without a connection, and with one.
constexpr uint64_t kUnreachableNanos = 3'000'000'000;
constexpr uint64_t kStalledNanos = 60'000'000'000;
constexpr int kRewindsMax = 8;
constexpr size_t kMarksMax = 4096;
constexpr size_t kSpoolSharesMax = 16;

}  // namespace

Feed::Feed(FollowOptions options, SourceCluster* cluster, size_t shard, Progress& progress)
    : options_(std::move(options)), cluster_(cluster), shard_(shard), progress_(progress) {
  if (cluster == nullptr) return;
  options_.source = cluster->SourceOf(shard);
  options_.spool_piece_bytes /= std::min(cluster->size(), kSpoolSharesMax);
  file_position_.slots_checksum = cluster->ChecksumOfSlots(shard);
}

absl::Status Feed::Start(const std::optional<Position>& position, const std::string& scratch_path) {
  spool_path_ = scratch_path;
  if (cluster_ != nullptr) {
    spool_path_ = vfs::JoinPath(scratch_path, fmt::format("shard-{}", shard_));
    RETURN_IF_ERROR(options_.files.CreateDirectory(spool_path_));
  }
  is_before_file_ = !position;
  receiver_.emplace(options_, position, spool_path_, progress_);
  if (options_.follows || cluster_ != nullptr) watch_.emplace(options_, cluster_, shard_);
  return absl::OkStatus();
}

absl::StatusOr<std::optional<Piece>> Feed::Take() {
  if (cluster_ != nullptr) RETURN_IF_ERROR(cluster_->status());
  ASSIGN_OR_RETURN(std::optional<Piece> piece, receiver_->Take());
  if (!piece) return piece;
  bytes_nanos_ = options_.clock.MonotonicNanos();
  is_before_file_ = piece->kind == Piece::Kind::kFileBegins;
  if (is_before_file_) {
    file_position_.id = piece->id;
    file_position_.offset = piece->offset;
    marks_.clear();
  }
  const bool is_start = is_before_file_ || (piece->kind == Piece::Kind::kContinues && !end_offset_);
  if (is_start && !options_.follows) end_offset_ = piece->offset;
  return piece;
}

absl::Status Feed::Rewind() {
  if (std::exchange(is_before_file_, true)) return absl::OkStatus();
  if (++rewinds_ > kRewindsMax) {
    return FailedPreconditionError(
        "gave up after {} full copies of the Redis Cluster that didn't catch up\nthe messages "
        "above tell why each has begun",
        kRewindsMax);
  }
  receiver_.reset();
  options_.source.has_answered = true;
  receiver_.emplace(options_, std::nullopt, spool_path_, progress_);
  return absl::OkStatus();
}

void Feed::NoteCaughtUp() {
  rewinds_ = 0;
  receiver_->NoteCaughtUp();
}

std::optional<Standing> Feed::Compare(Position applied, const Totals& totals) {
  if (marks_.size() == kMarksMax) marks_.pop_back();
  marks_.push_back({.total = totals.applied, .offset = applied.offset});
  while (marks_.size() > 1 && marks_[1].total <= totals.shipped) marks_.pop_front();
  // At worst, all bytes that are not shipped are from this feed.
  applied.offset -= std::min(applied.offset, totals.applied - totals.shipped);
  if (marks_[0].total <= totals.shipped) {
    applied.offset = std::max(applied.offset, marks_[0].offset);
  }
  return watch_->Compare(applied);
}

absl::Status Feed::FindEnd(const Position& applied, uint64_t asked_nanos) {
  if (HasEnded(applied)) return absl::OkStatus();
  const std::optional<Standing> standing = watch_->Compare(applied);
  if (standing && !end_offset_ && standing->newest.asked_nanos >= asked_nanos) {
    const OffsetSample& newest = standing->newest;
    if (!first_sample_) first_sample_ = newest;
    if (newest.asked_nanos >= first_sample_->asked_nanos + kQuietNanos) end_offset_ = newest.offset;
  }
  const uint64_t idle_nanos = options_.clock.MonotonicNanos() - std::max(bytes_nanos_, asked_nanos);
  const bool is_connected = standing && receiver_->is_connected();
  if (idle_nanos < (is_connected ? kStalledNanos : kUnreachableNanos)) return absl::OkStatus();
  return UnavailableError("{} can't be reached, so the copy may lack its last changes",
                          options_.source.Name());
}

}  // namespace nokv::backup
