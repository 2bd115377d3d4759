#include "ops/import/rdb/run_merge.h"

#include "ops/import/rdb/packed_rows.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kRunReadBytesMax = 256 << 10;

}  // namespace

RunMerge::RunMerge(const RunPlace& place, std::span<const Run> runs, size_t memory_bytes) {
  const size_t buffer_bytes = std::min(memory_bytes / runs.size(), kRunReadBytesMax);
  readers_.reserve(runs.size());
  for (const Run& run : runs) readers_.emplace_back(place, run, buffer_bytes);
}

absl::Status RunMerge::ReadHead(size_t run, Head* head) {
  RunReader& reader = readers_[run];
  RETURN_IF_ERROR(reader.ReadKey());
  *head = {.word = reader.is_done() ? UINT64_MAX : KeyWordAt(reader.key(), 0), .run = run};
  return absl::OkStatus();
}

bool RunMerge::IsBefore(const Head& a, const Head& b) const {
  if (a.word != b.word) return a.word < b.word;
  const RunReader& first = readers_[a.run];
  const RunReader& second = readers_[b.run];
  return !first.is_done() && (second.is_done() || first.key() < second.key());
}

absl::Status RunMerge::Play(size_t node, Head* winner) {
  if (node >= tree_.size()) return ReadHead(node - tree_.size(), winner);
  RETURN_IF_ERROR(Play(2 * node, winner));
  RETURN_IF_ERROR(Play(2 * node + 1, &tree_[node]));
  if (IsBefore(tree_[node], *winner)) std::swap(tree_[node], *winner);
  return absl::OkStatus();
}

absl::Status RunMerge::Read(size_t bytes, std::string* rows) {
  rows->clear();
  if (tree_.empty()) {
    tree_.resize(readers_.size());
    RETURN_IF_ERROR(Play(1, tree_.data()));
  }
  Head winner = tree_[0];
  while (rows->size() < bytes && !readers_[winner.run].is_done()) {
    RETURN_IF_ERROR(readers_[winner.run].MoveRow(rows));
    RETURN_IF_ERROR(ReadHead(winner.run, &winner));
    for (size_t node = (tree_.size() + winner.run) / 2; node > 0; node /= 2) {
      // The outcome is random, so an index is faster than a branch.
      const Head both[] = {winner, tree_[node]};
      const size_t first = IsBefore(both[1], both[0]) ? 1 : 0;
      winner = both[first];
      tree_[node] = both[1 - first];
    }
  }
  tree_[0] = winner;
  return absl::OkStatus();
}

}  // namespace nokv::backup
