#include "gateway/backend/eviction/evictor.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::backend {
namespace {

// Each MakeRoom() counts this many bytes, and more for each written byte. So the data grows by at
// most a sixteenth until it is counted.
constexpr uint64_t kCountedBytesMin = 1 << 20;
constexpr uint64_t kCountedPerWrittenByte = 16;

constexpr uint64_t kSubtractedBytesPerStep = 128 << 10;
constexpr int kEvictionStepsMin = 16;
constexpr uint64_t kEvictionPauseMs = 1000;
constexpr uint64_t kEvictionQuietMs = 60'000;  // A failure this soon after another is not logged.

}  // namespace

Evictor::Evictor(DB& db, Clock& clock, uint64_t memory_bytes)
    : db_(db),
      clock_(clock),
      memory_bytes_(memory_bytes),
      samplers_{.all = {db, kObjectSpace, random_}, .expiring = {db, kExpirySpace, random_}} {}

void Evictor::Configure(const LimitSettings& settings) {
  settings_ = settings;
  if (is_on()) {
    if (!usage_) usage_.emplace(memory_bytes_, settings_, random_, now_ms());
    victims_.emplace(db_, settings_, samplers_, *usage_, random_);
  } else {
    victims_.reset();
    usage_.reset();
  }
  if (settings.bytes_max == 0) {
    size_.reset();
  } else if (!size_) {
    size_.emplace(db_, clock_, samplers_);
  }
  is_full_ = is_exceeded() && settings.policy.order == EvictionOrder::kNone;
  is_behind_ = size_.has_value();
  Publish();
}

std::string_view Evictor::Encode(int database, std::string_view key) {
  encoded_.resize(std::max(encoded_.size(), ObjectKeyBytesMax(key)));
  return {encoded_.data(), EncodeObjectKey(database, key, encoded_.data())};
}

void Evictor::Touch(int database, std::string_view key) { usage_->Touch(Encode(database, key)); }

KeyUsage Evictor::UsageOf(int database, std::string_view key) {
  return usage_->Get(Encode(database, key));
}

void Evictor::SetUsage(int database, std::string_view key, const KeyUsage& usage) {
  usage_->Set(Encode(database, key), usage);
}

absl::Status Evictor::Write(const WriteBatch& batch, absl::FunctionRef<absl::Status()> write) {
  if (!is_on()) return write();
  RETURN_IF_ERROR(size_ ? size_->Write(batch, write) : write());
  batch.ForEach([&](const Change& change) {
    if (!IsClientRow(change.key)) return;
    if (change.kind == ChangeKind::kSet) written_bytes_ += RowBytes(change.key, change.value);
    if (IsRecordKey(change.key)) return;
    // Commands such as MOVE create keys that they don't touch.
    if (change.kind == ChangeKind::kSet) usage_->AddIfUnknown(change.key);
    if (change.kind == ChangeKind::kDelete) usage_->Forget(change.key);
    if (change.kind == ChangeKind::kDeleteRange) usage_->Clear(DatabaseOf(change.key));
  });
  return absl::OkStatus();
}

void Evictor::MakeRoom(Evictable& data) {
  const uint64_t started_ms = now_ms();
  usage_->set_now_ms(started_ms);
  const uint64_t written_bytes = std::exchange(written_bytes_, 0);
  is_full_ = is_behind_ = false;
  if (!size_) return;
  const KeyCounts counts = data.ClientKeys();
  samplers_.all.set_keys(counts.keys);
  samplers_.expiring.set_keys(counts.expiring);

  if (size_->is_stale() && !size_->is_counting()) size_.emplace(db_, clock_, samplers_);
  const uint64_t counted_bytes = kCountedBytesMin + kCountedPerWrittenByte * written_bytes;
  size_->Subtract(counted_bytes);
  // A failure pauses only counting, because evictions may still succeed.
  const bool may_count = started_ms >= paused_until_ms_;
  absl::Status status = may_count ? size_->Count(counted_bytes) : absl::OkStatus();
  if (absl::Status shrunk = Shrink(data, written_bytes); !shrunk.ok()) {
    status = std::move(shrunk);
    is_full_ = is_exceeded();
  }
  is_behind_ =
      status.ok() && (is_behind_ || (may_count && size_->is_counting()) || size_->is_subtracting());
  if (may_count && !status.ok()) {
    if (paused_until_ms_ == 0 || started_ms >= paused_until_ms_ + kEvictionQuietMs) {
      spdlog::warn("cannot count or evict keys for maxmemory: {}", StdView(status.message()));
    }
    paused_until_ms_ = started_ms + kEvictionPauseMs;
  }
  Publish();
}

absl::Status Evictor::Shrink(Evictable& data, uint64_t written_bytes) {
  const uint64_t goal_bytes = size_->bytes() - std::min(size_->bytes(), 2 * written_bytes);
  for (int step = 0; is_exceeded(); ++step) {
    // Evicted keys that are not counted yet bring the goal no closer.
    is_behind_ =
        step >= kEvictionStepsMin && (size_->bytes() <= goal_bytes || size_->is_counting());
    if (is_behind_) break;
    ASSIGN_OR_RETURN(const bool has_freed, FreeSome(data));
    if (!has_freed) break;
  }
  return absl::OkStatus();
}

// Deleted collections go first: no key must be evicted, and no write refused, for their bytes.
absl::StatusOr<bool> Evictor::FreeSome(Evictable& data) {
  if (size_->is_subtracting()) {
    size_->Subtract(kSubtractedBytesPerStep);
    return true;
  }
  ASSIGN_OR_RETURN(const bool had_garbage, data.RemoveGarbage());
  if (had_garbage) return true;
  const KeyCounts counts = data.ClientKeys();
  is_full_ = settings_.policy.order == EvictionOrder::kNone ||
             (settings_.policy.is_volatile ? counts.expiring : counts.keys) == 0;
  if (is_full_) return false;
  ASSIGN_OR_RETURN(const std::vector<DecodedKey> keys,
                   victims_->Take(size_->bytes() - settings_.bytes_max));
  is_full_ = keys.empty() && victims_->finds_only_persistent();
  if (keys.empty()) return false;
  ASSIGN_OR_RETURN(const uint64_t evicted, data.Evict(keys));
  evicted_keys_ += evicted;
  return true;
}

void Evictor::Publish() {
  const uint64_t time_ms = now_ms();
  const uint64_t passed_ms = time_ms - exceeded_at_ms_.value_or(time_ms);
  exceeded_at_ms_ = is_exceeded() ? std::optional(time_ms) : std::nullopt;
  const MutexLock lock(mutex_);
  figures_ = {.bytes_max = settings_.bytes_max,
              .used_bytes = size_ ? size_->bytes() : 0,
              .is_counting = size_ && (size_->is_counting() || size_->is_subtracting()),
              .evicted_keys = evicted_keys_,
              .exceeded_ms = exceeded_at_ms_ ? figures_.exceeded_ms + passed_ms : 0,
              .total_exceeded_ms = figures_.total_exceeded_ms + passed_ms};
}

LimitFigures Evictor::figures() const {
  const MutexLock lock(mutex_);
  return figures_;
}

}  // namespace nokv::backend
