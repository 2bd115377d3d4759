#include "percolator/client/operations/prewrite_reads.h"

#include "percolator/mvcc/conditions.h"

#include <algorithm>
#include <optional>
#include <string>

namespace nokv::client {
namespace {

constexpr size_t kAttachedBytesMax = 256 << 10;

}  // namespace

bool AttachReads(Core& core, const CommitRequest& request, kv::v1::PrewriteRequest& prewrite) {
  if (request.frozen_reads) return false;
  if (request.read_keys.size() + request.read_ranges.size() > mvcc::kConditionsMax) return false;
  const std::optional<Target> target = core.cache.Find(prewrite.primary_key());
  if (!target) return false;
  const meta::v1::Region& region = *target->region;
  size_t bytes = 0;
  for (const std::string& key : request.read_keys) {
    if (!Contains(region, key)) return false;
    bytes += key.size();
  }
  for (const KeyRange& range : request.read_ranges) {
    const bool ends_inside =
        region.end_key().empty() || (!range.end.empty() && range.end <= region.end_key());
    if (!Contains(region, range.start) || !ends_inside) return false;
    bytes += range.start.size() + range.end.size();
  }
  if (bytes > kAttachedBytesMax) return false;
  for (const std::string& key : request.read_keys) prewrite.add_read_keys(key);
  for (const KeyRange& range : request.read_ranges) {
    kv::v1::KeyRange& attached = *prewrite.add_read_ranges();
    attached.set_start_key(range.start);
    attached.set_end_key(range.end);
  }
  return true;
}

void CoveredReads::Ask(const CommitRequest& request, kv::v1::PrewriteRequest& prewrite) {
  if (!request.is_serializable) return;
  for (kv::v1::Mutation& mutation : *prewrite.mutable_mutations()) {
    mutation.set_was_read(
        std::binary_search(request.read_keys.begin(), request.read_keys.end(), mutation.key()));
  }
}

void CoveredReads::Add(size_t begin, size_t end) {
  is_covered_.resize(std::max(is_covered_.size(), end));
  for (size_t i = begin; i < end; ++i) is_covered_[i] = true;
}

void CoveredReads::RemoveFrom(CommitRequest& request) const {
  const std::vector<Mutation>& mutations = request.mutations;
  std::erase_if(request.read_keys, [&](const std::string& key) {
    const auto found = std::partition_point(mutations.begin(), mutations.end(),
                                            [&](const Mutation& each) { return each.key < key; });
    const auto i = static_cast<size_t>(found - mutations.begin());
    return i < is_covered_.size() && is_covered_[i] && found->key == key;
  });
}

}  // namespace nokv::client
