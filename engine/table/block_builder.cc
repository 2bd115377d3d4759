#include "engine/table/block_builder.h"

#include "engine/base/check.h"
#include "engine/base/codec.h"
#include "engine/table/entry_codec.h"
#include "engine/table/table_format.h"

#include <algorithm>
#include <utility>

namespace nokv::table {
namespace {

constexpr size_t kReservedBytesMax = 64 << 10;
// A resize for each entry would take longer than its encoding.
constexpr size_t kGrowthBytes = 1 << 10;

}  // namespace

bool BlockBuilder::AtRestart() const { return empty() || since_restart_ == kRestartInterval; }

void BlockBuilder::Add(const Entry& entry, size_t shared) {
  if (AtRestart()) {
    NOKV_CHECK(entries_bytes_ <= UINT32_MAX);
    restarts_.push_back(static_cast<uint32_t>(entries_bytes_));
    since_restart_ = 0;
    shared = 0;
  }
  const size_t needed = entries_bytes_ + EntryBytesMax(entry);
  if (needed > content_.size()) content_.resize(needed + kGrowthBytes);
  const char* const end = EncodeEntry(entry, shared, content_.data() + entries_bytes_);
  entries_bytes_ = static_cast<size_t>(end - content_.data());
  ++since_restart_;
}

size_t BlockBuilder::SizeWith(const Entry& entry, size_t shared) const {
  const size_t unshared = entry.key.size() - (AtRestart() ? 0 : shared);
  const size_t overhead =
      kEntryOverheadMax + (entry.kind == EntryKind::kPart ? kPartOverheadMax : 0);
  return size_bytes() + sizeof(uint32_t) + overhead + unshared + entry.value.size();
}

std::string BlockBuilder::Finish() {
  content_.resize(std::exchange(entries_bytes_, 0));
  for (const uint32_t restart : restarts_) PutFixed<uint32_t>(content_, restart);
  PutFixed<uint32_t>(content_, static_cast<uint32_t>(restarts_.size()));
  restarts_.clear();
  since_restart_ = 0;
  std::string content = std::exchange(content_, {});
  content_.reserve(std::min(content.capacity(), kReservedBytesMax));  // The next one is similar.
  return content;
}

}  // namespace nokv::table
