#include "gateway/backend/eviction/victims.h"

#include "gateway/backend/engine_expiry.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::backend {
namespace {

constexpr size_t kVictimsMax = 64;

}  // namespace

uint64_t Victims::RankOf(const Candidate& candidate) {
  if (settings_.policy.order == EvictionOrder::kRandom) return 0;
  if (settings_.policy.order == EvictionOrder::kTtl) return candidate.expiry_ms;
  return usage_.RankOf(candidate.key);
}

absl::Status Victims::Refill() {
  const EvictionPolicy& policy = settings_.policy;
  KeySampler& sampler = policy.is_volatile ? samplers_.expiring : samplers_.all;
  ASSIGN_OR_RETURN(std::vector<std::string> rows,
                   policy.order == EvictionOrder::kTtl ? sampler.First() : sampler.Sample());
  if (rows.empty()) return absl::OkStatus();
  for (std::string& row : rows) {
    Candidate candidate{.key = std::move(row), .lot = random_.Next()};
    if (std::optional<DecodedExpiry> record = DecodeExpiryKey(candidate.key)) {
      candidate.key = std::move(record->object_key);
      candidate.expiry_ms = record->expiry_ms;
    }
    candidate.rank = RankOf(candidate);
    waiting_.push_back(std::move(candidate));
  }
  // Runs of neighbours tell less than independent keys, so this looks at twice as many as Redis.
  const size_t count = std::clamp<size_t>(rows.size() / (2 * settings_.samples), 1, kVictimsMax);
  std::partial_sort(waiting_.begin(), waiting_.begin() + static_cast<ptrdiff_t>(count),
                    waiting_.end(), [](const Candidate& a, const Candidate& b) {
                      return std::pair(a.rank, a.lot) < std::pair(b.rank, b.lot);
                    });
  waiting_.resize(count);
  std::reverse(waiting_.begin(), waiting_.end());
  std::vector<std::string_view> keys(count);
  for (size_t i = 0; i < count; ++i) keys[i] = waiting_[i].key;
  const std::vector<RowSize> sizes = ReadRowSizes(db_, keys);
  for (size_t i = 0; i < count; ++i) waiting_[i].bytes = sizes[i].bytes;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<DecodedKey>> Victims::TakeWaiting(uint64_t bytes) {
  std::vector<DecodedKey> keys;
  for (uint64_t taken_bytes = 0; taken_bytes < bytes && !waiting_.empty();) {
    Candidate candidate = std::move(waiting_.back());
    waiting_.pop_back();
    // Since the sample, the key may have been removed, used, or made persistent.
    uint64_t engine_expiry_ms = 0;
    ASSIGN_OR_RETURN(const bool exists, db_.GetExpiry({}, candidate.key, &engine_expiry_ms));
    candidate.expiry_ms = ObjectExpiryOf(engine_expiry_ms);
    if (!exists || RankOf(candidate) > candidate.rank) continue;
    if (settings_.policy.is_volatile && candidate.expiry_ms == 0) continue;
    if (std::optional<DecodedKey> key = DecodeObjectKey(candidate.key)) {
      keys.push_back(*std::move(key));
    }
    if (HasRecords(engine_expiry_ms)) break;
    taken_bytes += candidate.bytes;
  }
  return keys;
}

absl::StatusOr<std::vector<DecodedKey>> Victims::Take(uint64_t bytes) {
  ASSIGN_OR_RETURN(std::vector<DecodedKey> keys, TakeWaiting(bytes));
  if (!keys.empty() || !waiting_.empty()) return keys;
  RETURN_IF_ERROR(Refill());
  return TakeWaiting(bytes);
}

}  // namespace nokv::backend
