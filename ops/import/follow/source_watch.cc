#include "ops/import/follow/source_watch.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint64_t kSamplePeriodNanos = 200'000'000;
constexpr uint64_t kAnswerNanosMax = 10'000'000'000;
constexpr size_t kSamplesMax = 1 << 16;

}  // namespace

SourceWatch::SourceWatch(const FollowOptions& options, SourceCluster* cluster, size_t shard)
    : options_(options), cluster_(cluster), shard_(shard), repeater_(*options.executor) {
  repeater_.Start([this] { return Step(); });
}

absl::StatusOr<SourceInfo> SourceWatch::Ask() {
  if (link_ == nullptr) {
    // Other shards tell of a failover, if there are any.
    if (cluster_ != nullptr && cluster_->size() == 1 && std::exchange(has_tried_, true)) {
      cluster_->AskReplica(shard_, repeater_.is_stopped()).IgnoreError();
    }
    ASSIGN_OR_RETURN(link_,
                     SourceLink::Open(options_.source, options_.clock, repeater_.is_stopped()));
  }
  absl::StatusOr<SourceInfo> info = options_.follows ? link_->AskInfo("replication") : SourceInfo();
  // The slots come second, so that no sample includes the deletions of a migration.
  if (info.ok() && cluster_ != nullptr) RETURN_IF_ERROR(cluster_->Check(shard_, *link_));
  return info;
}

bool SourceWatch::Step() {
  const uint64_t now_nanos = options_.clock.MonotonicNanos();
  if (now_nanos < next_nanos_) {
    options_.clock.SleepFor(absl::Milliseconds(25));
    return true;
  }
  next_nanos_ = now_nanos + kSamplePeriodNanos;
  const absl::StatusOr<SourceInfo> info = Ask();
  if (!info.ok()) link_.reset();

  MutexLock lock(mutex_);
  has_answered_ = info.ok() && !info->is_loading;
  if (!has_answered_) return true;
  if (info->id != id_) samples_.clear();
  id_ = info->id;
  if (samples_.size() == kSamplesMax) {
    for (size_t i = 0; i < kSamplesMax / 2; ++i) samples_[i] = samples_[2 * i];
    samples_.resize(kSamplesMax / 2);
  }
  samples_.push_back({.asked_nanos = now_nanos, .offset = info->offset});
  return true;
}

std::optional<Standing> SourceWatch::Compare(const Position& position) {
  MutexLock lock(mutex_);
  if (!has_answered_ || id_ != position.id) return std::nullopt;
  const uint64_t now_nanos = options_.clock.MonotonicNanos();
  if (now_nanos - samples_.back().asked_nanos > kAnswerNanosMax) return std::nullopt;
  while (samples_.size() > 1 && samples_[1].offset <= position.offset) samples_.pop_front();
  const uint64_t age_nanos = now_nanos - samples_.front().asked_nanos;
  const double age_seconds = static_cast<double>(age_nanos) / 1e9;
  Standing standing{.newest = samples_.back()};
  if (samples_.front().offset <= position.offset) standing.stale_seconds = age_seconds;
  if (standing.newest.offset > position.offset) {
    standing.lag = {.bytes = standing.newest.offset - position.offset, .seconds = age_seconds};
  }
  return standing;
}

}  // namespace nokv::backup
