#include "raftstore/store/changes/recent_commits.h"

#include "raftstore/store/changes/reference.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kRecentBlockBytes = 8191;  // A string allocates one byte more.

}  // namespace

void RecentCommits::Add(std::string_view reference) {
  const uint64_t needed = reference.size() + kVarintMaxBytes;
  if (blocks_.empty() || blocks_.back().bytes->size() + needed > blocks_.back().bytes->capacity()) {
    std::string& bytes = *blocks_.emplace_back().bytes;
    bytes.reserve(std::max(needed, std::min(kRecentBlockBytes, bytes_max_ / 4)));
    size_bytes_ += bytes.capacity();
  }
  Block& block = blocks_.back();
  PutLengthPrefixed(*block.bytes, reference);
  const uint64_t commit_ts = CommitTsOf(reference);
  block.lowest_ts = std::min(block.lowest_ts, commit_ts);
  block.highest_ts = std::max(block.highest_ts, commit_ts);
  block.newest_ts = newest_ts_ = std::max(newest_ts_, commit_ts);
}

void RecentCommits::Evict(uint64_t future_ts) {
  uint64_t kept_bytes = 0;
  while (size_bytes_ > bytes_max_) {
    const Block block = std::move(blocks_.front());
    blocks_.pop_front();
    size_bytes_ -= block.bytes->capacity();
    if (block.highest_ts <= std::max(future_ts, evicted_ts_) || kept_bytes > bytes_max_ / 4) {
      evicted_ts_ = std::max(evicted_ts_, block.highest_ts);
      continue;
    }
    ForEachReference(*block.bytes, [&](std::string_view reference) {
      if (CommitTsOf(reference) <= future_ts) {
        evicted_ts_ = std::max(evicted_ts_, CommitTsOf(reference));
      } else {
        kept_bytes += reference.size();
        Add(reference);
      }
    });
  }
}

std::vector<RecentBlock> RecentCommits::Find(uint64_t first_ts, uint64_t last_ts) const {
  std::vector<RecentBlock> found;
  if (first_ts > last_ts) return found;
  auto block = std::partition_point(blocks_.begin(), blocks_.end(),
                                    [&](const Block& each) { return each.newest_ts < first_ts; });
  for (; block != blocks_.end(); ++block) {
    if (block->highest_ts < first_ts || block->lowest_ts > last_ts) continue;
    found.push_back({block->bytes, *block->bytes, block->lowest_ts});
  }
  return found;
}

}  // namespace nokv::store
