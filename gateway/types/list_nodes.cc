#include "gateway/types/list_nodes.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::types {
namespace {

constexpr char kLeafSpace = 'e';
constexpr char kPageSpace = 'n';
constexpr uint64_t kHighestBit = uint64_t{1} << 63;
constexpr uint8_t kLevelMax = 127;  // More doesn't fit into `kind`.

// No record has room for more elements. Earlier versions let the tree of a long list become a
// chain, and stored a page of level 128 with the kind of a leaf. Such a node is recognized by its
// size.
constexpr uint64_t kLeafElementsMax = 2048;

// Zigzag encoding: numbers near 0 become short varints, also negative ones.
uint64_t EncodeSigned(int64_t value) {
  return static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63);
}

int64_t DecodeSigned(uint64_t code) { return static_cast<int64_t>(code >> 1 ^ (0 - (code & 1))); }

ListNode MakePage(std::span<const ListNode> nodes, PutPage put_page) {
  uint8_t level = 0;
  for (const ListNode& node : nodes) level = std::max(level, node.level);
  return {.level = std::min<uint8_t>(level + 1, kLevelMax),
          .id = put_page(nodes),
          .size = CountElements(nodes)};
}

// Replaces the long runs in the middle of `nodes` by pages. In a run all nodes have the same level,
// if all levels up to `mixed_level` count as one.
void FoldRuns(size_t nodes_max, uint8_t mixed_level, PutPage put_page, ListNodes* nodes) {
  const size_t ends = nodes_max / 8;
  const size_t run_min = nodes_max / 4;
  const size_t page_max = nodes_max / 2;
  const std::span<const ListNode> all(*nodes);
  const auto level_at = [&](size_t i) { return std::max(all[i].level, mixed_level); };
  const size_t middle_end = all.size() - ends;
  ListNodes folded(all.begin(), all.begin() + static_cast<ptrdiff_t>(ends));
  for (size_t i = ends; i < middle_end;) {
    size_t run_end = i + 1;
    while (run_end < middle_end && level_at(run_end) == level_at(i)) ++run_end;
    const size_t count = run_end - i;
    const size_t pages = count < run_min ? 0 : (count + page_max - 1) / page_max;
    for (size_t k = 0; k < pages; ++k) {
      const size_t from = count * k / pages;
      const size_t to = count * (k + 1) / pages;
      folded.push_back(MakePage(all.subspan(i + from, to - from), put_page));
    }
    if (pages == 0) {
      for (; i < run_end; ++i) folded.push_back(all[i]);
    }
    i = run_end;
  }
  const auto tail = all.subspan(middle_end);
  folded.insert(folded.end(), tail.begin(), tail.end());
  *nodes = std::move(folded);
}

}  // namespace

std::string KeyOf(const ListNode& node) {
  std::string key(1 + sizeof(uint64_t), node.level == 0 ? kLeafSpace : kPageSpace);
  backend::PutBigEndian(key.data() + 1, static_cast<uint64_t>(node.id) ^ kHighestBit,
                        sizeof(uint64_t));
  return key;
}

void PutNodes(std::string& out, std::span<const ListNode> nodes) {
  constexpr size_t kNodeBytesMax = 1 + 3 * kVarintMaxBytes;
  char bytes[16 * kNodeBytesMax];  // Appending each number by itself would be slow.
  char* end = bytes;
  for (const ListNode& node : nodes) {
    *end++ = static_cast<char>(2 * node.level + (node.is_alone ? 1 : 0));
    end = EncodeVarint(end, EncodeSigned(node.id));
    end = EncodeVarint(end, node.size);
    end = EncodeVarint(end, node.skipped);
    if (end > std::end(bytes) - kNodeBytesMax) {
      out.append(bytes, static_cast<size_t>(end - bytes));
      end = bytes;
    }
  }
  out.append(bytes, static_cast<size_t>(end - bytes));
}

bool LoadNodes(std::string_view bytes, ListNodes* nodes) {
  constexpr size_t kNodeBytesMin = 4;
  if (nodes->empty()) nodes->reserve(bytes.size() / kNodeBytesMin);
  Decoder decoder(bytes);
  while (decoder.remaining() > 0) {
    uint8_t kind = 0;
    uint64_t id = 0;
    ListNode& node = nodes->emplace_back();  // Copying a node that was just written would be slow.
    const bool is_valid = decoder.Fixed(&kind) && decoder.Varint(&id) &&
                          decoder.Varint(&node.size) && decoder.Varint(&node.skipped);
    if (!is_valid || node.size == 0) return false;
    node.level = kind == 0 && node.size > kLeafElementsMax ? kLevelMax : kind / 2;
    node.is_alone = kind % 2 != 0;
    node.id = DecodeSigned(id);
  }
  return true;
}

uint64_t CountElements(std::span<const ListNode> nodes) {
  uint64_t count = 0;
  for (const ListNode& node : nodes) count += node.size;
  return count;
}

absl::Status OpenPages(backend::Keyspace& keyspace, const backend::Collection& collection,
                       ChoosePage is_wanted, ListNodes* nodes, ListNodes* opened) {
  while (true) {
    std::vector<size_t> pages;
    uint64_t start = 0;
    for (size_t i = 0; i < nodes->size(); ++i) {
      const ListNode& node = (*nodes)[i];
      if (node.level > 0 && is_wanted(start, node)) pages.push_back(i);
      start += node.size;
    }
    if (pages.empty()) return absl::OkStatus();
    std::vector<std::string> keys;
    for (const size_t page : pages) keys.push_back(KeyOf((*nodes)[page]));
    std::vector<backend::RecordRead> reads;
    for (const std::string& key : keys) reads.push_back({.collection = collection, .key = key});
    RETURN_IF_ERROR(keyspace.ReadRecords(reads));
    ListNodes result;
    size_t copied = 0;
    for (size_t i = 0; i < pages.size(); ++i) {
      const ListNode& page = (*nodes)[pages[i]];
      result.insert(result.end(), nodes->begin() + static_cast<ptrdiff_t>(copied),
                    nodes->begin() + static_cast<ptrdiff_t>(pages[i]));
      copied = pages[i] + 1;
      const size_t before = result.size();
      // A page is newer than the pages in it. So a damaged tree can't have a cycle.
      const auto is_below = [&](const ListNode& node) {
        return node.level == 0 || node.id < page.id;
      };
      const bool is_valid =
          LoadNodes(reads[i].value, &result) &&
          CountElements(std::span(result).subspan(before)) == page.size &&
          std::all_of(result.begin() + static_cast<ptrdiff_t>(before), result.end(), is_below);
      if (!is_valid) return DataLossError("page {} of a list is damaged", page.id);
      if (opened != nullptr) opened->push_back(page);
    }
    result.insert(result.end(), nodes->begin() + static_cast<ptrdiff_t>(copied), nodes->end());
    *nodes = std::move(result);
  }
}

void ClipNodes(uint64_t first, uint64_t end, ListNodes* nodes, ListNodes* removed) {
  uint64_t start = 0;
  const auto is_outside = [&](ListNode& node) {
    const uint64_t node_start = std::exchange(start, start + node.size);
    if (start <= first || node_start >= end) {
      if (removed != nullptr) removed->push_back(node);
      return true;
    }
    if (node.level == 0 && (node_start < first || start > end)) {
      const uint64_t cut = first > node_start ? first - node_start : 0;
      node.size = std::min(start, end) - node_start - cut;
      node.skipped += cut;
    }
    return false;
  };
  auto kept = nodes->begin();
  for (ListNode& node : *nodes) {
    if (!is_outside(node)) *kept++ = node;
  }
  nodes->erase(kept, nodes->end());
}

// The tree stays flat if a page has nodes of one level. If no such run is long enough, the lowest
// levels are mixed. Mixing all of them would put the highest page one level deeper each time.
void FoldNodes(size_t nodes_max, PutPage put_page, ListNodes* nodes) {
  uint8_t mixed_level = 0;
  while (nodes->size() > nodes_max) {
    const size_t before = nodes->size();
    FoldRuns(nodes_max, mixed_level, put_page, nodes);
    mixed_level = nodes->size() == before ? mixed_level + 1 : 0;
  }
}

}  // namespace nokv::types
