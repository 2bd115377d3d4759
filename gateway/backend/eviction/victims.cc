#include "gateway/backend/eviction/victims.h"

#include "gateway/backend/engine_expiry.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::backend {
namespace {

constexpr size_t kVictimsMax = 64;  // From one sample.
constexpr size_t kJudgedTogetherMax = 12;
constexpr int kSamplesTriedMax = 3;

}  // namespace

uint64_t Victims::RankOf(const Candidate& candidate) {
  if (settings_.policy.order == EvictionOrder::kRandom) return 0;
  if (settings_.policy.order == EvictionOrder::kTtl) return candidate.expiry_ms;
  return usage_.RankOf(candidate.key);
}

void Victims::Refill(std::vector<std::string> rows) {
  waiting_.clear();
  sampled_ = rows.size();
  persistent_ = 0;
  for (std::string& row : rows) {
    Candidate candidate{.key = std::move(row), .lot = random_.Next()};
    if (std::optional<DecodedExpiry> record = DecodeExpiryKey(candidate.key)) {
      candidate.key = std::move(record->object_key);
      candidate.expiry_ms = record->expiry_ms;
    }
    candidate.rank = RankOf(candidate);
    waiting_.push_back(std::move(candidate));
  }
  std::sort(waiting_.begin(), waiting_.end(), [](const Candidate& a, const Candidate& b) {
    return std::pair(a.rank, a.lot) > std::pair(b.rank, b.lot);
  });
}

// Runs of neighbours tell less than independent keys, so a victim takes twice Redis's samples.
bool Victims::has_waiting() const {
  const size_t eligible = sampled_ - persistent_;
  const size_t taken = eligible - waiting_.size();
  return taken < kVictimsMax && taken * 2 * settings_.samples < eligible;
}

// Returns true if the key may go. Since the sample, it may have been used, changed or removed.
bool Victims::Judge(Candidate& candidate, const RowSize& row) {
  if (row.bytes == 0 && !row.is_unreadable) return false;
  if (settings_.policy.is_volatile && !row.is_volatile) {
    ++persistent_;
    return false;
  }
  candidate.expiry_ms = ObjectExpiryOf(row.expiry_ms);
  return RankOf(candidate) <= candidate.rank;
}

std::vector<DecodedKey> Victims::TakeWaiting(uint64_t bytes) {
  std::vector<DecodedKey> victims;
  uint64_t taken_bytes = 0;
  // Reads together are faster, but often one key is enough.
  for (size_t count = 1; has_waiting(); count = std::min(2 * count, kJudgedTogetherMax)) {
    std::vector<std::string_view> keys(std::min(count, waiting_.size()));
    for (size_t i = 0; i < keys.size(); ++i) keys[i] = waiting_[waiting_.size() - 1 - i].key;
    for (const RowSize& row : ReadRowSizes(db_, keys)) {
      if (!has_waiting()) break;
      std::optional<DecodedKey> key = DecodeObjectKey(waiting_.back().key);
      const bool is_victim = Judge(waiting_.back(), row) && key.has_value();
      waiting_.pop_back();
      if (!is_victim) continue;
      victims.push_back(*std::move(key));
      taken_bytes += row.bytes;
      if (taken_bytes >= bytes || HasRecords(row.expiry_ms)) return victims;
    }
  }
  return victims;
}

absl::StatusOr<std::vector<DecodedKey>> Victims::Take(uint64_t bytes) {
  KeySampler& sampler = settings_.policy.is_volatile ? samplers_.expiring : samplers_.all;
  std::vector<DecodedKey> victims = TakeWaiting(bytes);
  // Hashes that end with their fields can fill a sample, or the beginning of the expiry index.
  for (int i = 0; i < kSamplesTriedMax && victims.empty(); ++i) {
    const bool wants_first = i == 0 && settings_.policy.order == EvictionOrder::kTtl;
    ASSIGN_OR_RETURN(std::vector<std::string> rows,
                     wants_first ? sampler.First() : sampler.Sample());
    Refill(std::move(rows));
    victims = TakeWaiting(bytes);
  }
  return victims;
}

}  // namespace nokv::backend
