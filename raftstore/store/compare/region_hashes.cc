#include "raftstore/store/compare/region_hashes.h"

#include "engine/base/codec.h"

#include <xxhash.h>

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kSnapshotsMax = 16;
constexpr uint64_t kForgetNanos = 60'000'000'000;

constexpr uint64_t kHashChunkBytes = 1 << 20;  // Part of hash method 1, so it must never change.

// Limits for one task that hashes rows. After a task, no region is hashed for kHashRestFactor times
// the duration of the task.
constexpr uint64_t kHashTaskNanos = 20'000'000;
constexpr uint64_t kTaskBytes = 64 << 20;
constexpr uint64_t kHashRestFactor = 9;

uint64_t Combine(uint64_t hash, const RowChunk& chunk) {
  std::string bytes;
  for (const uint64_t part : {hash, chunk.hash, chunk.size_bytes}) PutFixed(bytes, part);
  return XXH3_64bits(bytes.data(), bytes.size());
}

}  // namespace

void RegionHashes::Keep(const Peer& peer, raft::Index index) {
  const RegionId region = peer.region().id;
  kept_.erase(region);
  const auto has_snapshot = [](const auto& entry) {
    return entry.second.progress.state != nullptr;
  };
  const auto snapshots = std::count_if(kept_.begin(), kept_.end(), has_snapshot);
  if (shared_.is_disk_full()) return;
  if (static_cast<size_t>(snapshots) >= kSnapshotsMax) {
    // Entries that are applied late, and comparisons that end early, leave snapshots for which
    // nobody will ask. They must not block new comparisons.
    const auto oldest = std::ranges::min_element(kept_, {}, [](const auto& entry) {
      return std::pair(entry.second.is_wanted, entry.second.id);
    });
    if (oldest->second.is_wanted) return;
    kept_.erase(oldest);
  }
  kept_[region] = {.index = index,
                   .id = ++last_id_,
                   .bounds = peer.rows(),
                   .progress = {.state = shared_.db.NewSnapshot(), .rest = peer.rows()},
                   .used_nanos = shared_.now_nanos};
}

absl::StatusOr<std::optional<RegionHash>> RegionHashes::Get(RegionId region, raft::Index index) {
  const auto found = kept_.find(region);
  if (found == kept_.end() || found->second.index != index) {
    return FailedPreconditionError("store {} has not kept the rows of region {} as of entry {}",
                                   shared_.ident.store_id, region, index);
  }
  Kept& kept = found->second;
  kept.used_nanos = shared_.now_nanos;
  kept.is_wanted = true;
  RETURN_IF_ERROR(kept.failure);
  if (kept.progress.state == nullptr) return std::optional(kept.progress.hashed);
  if (!is_hashing_) Run();
  return std::optional<RegionHash>();
}

void RegionHashes::Run() {
  std::erase_if(kept_, [this](const auto& entry) {
    const Kept& kept = entry.second;
    const bool takes_space = kept.progress.state != nullptr && shared_.is_disk_full();
    return takes_space || shared_.now_nanos - kept.used_nanos > kForgetNanos;
  });
  if (is_hashing_ || shared_.now_nanos < rests_until_nanos_ || kept_.empty()) return;
  // Start after the last region, so that all regions are hashed in turn.
  auto next = kept_.upper_bound(last_region_);
  for (size_t i = 0; i < kept_.size(); ++i, ++next) {
    if (next == kept_.end()) next = kept_.begin();
    if (next->second.must_hash()) return Hash(next->first, next->second);
  }
}

void RegionHashes::Hash(RegionId region, const Kept& kept) {
  is_hashing_ = true;
  last_region_ = region;
  background_.Submit(
      Priority::kLow, [this, region, id = kept.id, bounds = kept.bounds, progress = kept.progress,
                       mailbox = mailbox_, families = families_, &db = shared_.db,
                       &clock = shared_.clock]() mutable {
        const uint64_t began_nanos = clock.MonotonicNanos();
        const absl::Status status = Continue(db, families, clock, bounds, progress);
        const uint64_t nanos = clock.MonotonicNanos() - began_nanos;
        mailbox->Post([this, region, id, status, progress = std::move(progress), nanos] {
          rests_until_nanos_ = shared_.now_nanos + nanos * kHashRestFactor;
          Take(region, id, status, progress);
        });
      });
}

absl::Status RegionHashes::Continue(DB& db, const Families& families, Clock& clock,
                                    const RowRange& bounds, Progress& progress) {
  const uint64_t began_nanos = clock.MonotonicNanos();
  const uint64_t began_bytes = progress.hashed.size_bytes;
  while (clock.MonotonicNanos() - began_nanos < kHashTaskNanos &&
         progress.hashed.size_bytes - began_bytes < kTaskBytes) {
    progress.rest.family = families.Of(static_cast<mvcc::Family>(progress.family));
    ASSIGN_OR_RETURN(RowChunk chunk,
                     HashRows(db, progress.state.get(), progress.rest, kHashChunkBytes));
    progress.hashed.hash = Combine(progress.hashed.hash, chunk);
    progress.hashed.size_bytes += chunk.size_bytes;
    progress.rest.start = std::move(chunk.next);
    if (!progress.rest.start.empty()) continue;
    progress.rest.start = bounds.start;
    if (++progress.family < mvcc::kFamilies) continue;
    progress.state = nullptr;
    break;
  }
  return absl::OkStatus();
}

void RegionHashes::Take(RegionId region, uint64_t id, const absl::Status& status,
                        Progress progress) {
  is_hashing_ = false;
  const auto found = kept_.find(region);
  if (found != kept_.end() && found->second.id == id) {
    found->second.progress = std::move(progress);
    found->second.failure = status;
    if (!status.ok()) found->second.progress.state = nullptr;
  }
  if (!status.ok() && !absl::IsDataLoss(status)) {  // DamageRepair reports damage.
    shared_.alarms.Raise(
        {.kind = AlarmTopic::Kind::kUnreadable, .region = region}, shared_.now_nanos, [&] {
          return fmt::format(
              "store {} can't read its replica of region {}: {}. Replace it: `nokv "
              "region remove-peer {} {}`, then `nokv region add-peer {} {}`",
              shared_.ident.store_id, region, StdView(status.message()), region,
              shared_.ident.store_id, region, shared_.ident.store_id);
        });
  }
  Run();
}

}  // namespace nokv::store
