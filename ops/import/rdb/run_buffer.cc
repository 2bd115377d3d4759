#include "ops/import/rdb/run_buffer.h"

#include "engine/base/prefetch.h"
#include "ops/import/rdb/packed_rows.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kComparedEntriesMax = 24;  // So few entries are faster sorted by comparisons.
constexpr size_t kRadixKeyBytesMax = 32;
constexpr unsigned kRadixBitsMax = 11;
constexpr size_t kRowsPrefetched = 12;
constexpr size_t kScanAheadBytes = 2048;

}  // namespace

bool RunBuffer::Add(const Row& row) {
  const size_t end_max = used_bytes_ + kRowHeaderBytesMax + row.key.size() + row.value.size();
  if (end_max / sizeof(Entry) + 1 + 2 * (rows_ + 1) > capacity_) return false;
  char* to = EncodeRowHeader(row, bytes() + used_bytes_);
  to = std::copy(row.key.begin(), row.key.end(), to);
  to = std::copy(row.value.begin(), row.value.end(), to);
  used_bytes_ = static_cast<size_t>(to - bytes());
  ++rows_;
  return true;
}

std::string_view RunBuffer::KeyOf(const Entry& entry) const {
  std::string_view packed(bytes() + entry.offset, entry.size);
  return TakePackedRow(&packed).key;
}

// A radix sort by the highest bits in which the entries differ. Most keys begin with a hash, so two
// passes order them without a look at the rows.
void RunBuffer::Sort(std::span<Entry> entries, Entry* spare, size_t key_offset) const {
  if (entries.size() <= kComparedEntriesMax || key_offset == kRadixKeyBytesMax) {
    std::sort(entries.begin(), entries.end(), [this](const Entry& a, const Entry& b) {
      return a.word != b.word ? a.word < b.word : KeyOf(a) < KeyOf(b);
    });
    return;
  }
  uint64_t different = 0;
  for (const Entry& entry : entries) different |= entry.word ^ entries[0].word;
  if (different == 0) {
    key_offset += sizeof(Entry::word);
    for (Entry& entry : entries) entry.word = KeyWordAt(KeyOf(entry), key_offset);
    return Sort(entries, spare, key_offset);
  }
  const auto width = static_cast<unsigned>(std::bit_width(different));
  const unsigned bits =
      std::min({width, kRadixBitsMax, static_cast<unsigned>(std::bit_width(entries.size()))});
  const size_t buckets = size_t{1} << bits;
  const auto bucket_of = [&](const Entry& entry) {
    return entry.word >> (width - bits) & (buckets - 1);
  };
  std::array<uint32_t, size_t{1} << kRadixBitsMax> next;
  std::fill_n(next.begin(), buckets, 0);
  for (const Entry& entry : entries) ++next[bucket_of(entry)];
  uint32_t start = 0;
  for (size_t i = 0; i < buckets; ++i) start += std::exchange(next[i], start);
  for (const Entry& entry : entries) spare[next[bucket_of(entry)]++] = entry;
  std::copy_n(spare, entries.size(), entries.begin());
  start = 0;
  for (size_t i = 0; i < buckets; start = next[i++]) {
    if (next[i] - start > 1) Sort(entries.subspan(start, next[i] - start), spare, key_offset);
  }
}

absl::Status RunBuffer::WriteSorted(RunWriter& writer) {
  const std::span<Entry> entries(memory_.get() + used_bytes_ / sizeof(Entry) + 1, rows_);
  std::string_view rest(bytes(), used_bytes_);
  for (Entry& entry : entries) {
    const char* const start = rest.data();
    // Each row's size leads to the next row, so without this the cache misses don't overlap.
    if (rest.size() > kScanAheadBytes + 64) {
      PrefetchLine(start + kScanAheadBytes);
      PrefetchLine(start + kScanAheadBytes + 64);
    }
    const Row row = TakePackedRow(&rest);
    entry = {.word = KeyWordAt(row.key, 0),
             .offset = static_cast<uint32_t>(start - bytes()),
             .size = static_cast<uint32_t>(rest.data() - start)};
  }
  used_bytes_ = rows_ = 0;
  Sort(entries, entries.data() + entries.size(), 0);
  for (size_t i = 0; i < entries.size(); ++i) {
    if (i + kRowsPrefetched < entries.size()) {
      const Entry& later = entries[i + kRowsPrefetched];
      PrefetchLine(bytes() + later.offset);
      PrefetchLine(bytes() + later.offset + later.size / 2);
      PrefetchLine(bytes() + later.offset + later.size - 1);
    }
    RETURN_IF_ERROR(writer.Append({bytes() + entries[i].offset, entries[i].size}));
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
