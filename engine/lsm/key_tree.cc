#include "engine/lsm/key_tree.h"

#include "engine/base/check.h"
#include "engine/base/prefetch.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <new>

namespace nokv::lsm {
namespace {

constexpr uint32_t kSlots = KeyTree::Order::kSlots;
constexpr uint32_t kHalf = (kSlots + 1) / 2;

// The 8 bytes of the key after the first `skipped`, as a number in key order. Padded with zeros.
uint64_t HeadOf(std::string_view key, size_t skipped) {
  NOKV_DCHECK(skipped <= key.size());
  uint64_t head = 0;
  const size_t left = key.size() - skipped;
  if (left >= sizeof(head)) {
    std::memcpy(&head, key.data() + skipped, sizeof(head));
  } else if (left > 0) {
    std::memcpy(&head, key.data() + skipped, left);
  }
  return __builtin_bswap64(head);
}

uint32_t CommonPrefix(std::string_view a, std::string_view b) {
  const size_t size = std::min(a.size(), b.size());
  const auto end = std::mismatch(a.begin(), a.begin() + static_cast<ptrdiff_t>(size), b.begin());
  return static_cast<uint32_t>(end.first - a.begin());
}

// Loads two cache lines, which hold a node with a key of up to 80 bytes.
void Prefetch(const MemNode* node) {
  PrefetchLine(node);
  PrefetchLine(reinterpret_cast<const char*>(node) + 64);
}

}  // namespace

struct KeyTree::Page {
  std::atomic<uint64_t> order{0};
  uint32_t level = 0;  // 0: a leaf.
  uint32_t prefix_size = 0;
  // Null if all keys in the range of the page have the prefix. Otherwise a key that has it.
  const MemNode* prefix_owner = nullptr;
  // Atomic, because searches also load those that the writer is filling.
  std::array<std::atomic<uint64_t>, kSlots> heads;
  std::array<MemNode*, kSlots> keys;

  Order Load() const { return Order(order.load(std::memory_order_acquire)); }

  // A higher key never has a lower head.
  uint64_t HeadFor(std::string_view key) const {
    if (prefix_owner != nullptr) {
      const int relation =
          key.substr(0, prefix_size).compare(prefix_owner->key().substr(0, prefix_size));
      if (relation != 0) return relation < 0 ? 0 : UINT64_MAX;
    }
    return HeadOf(key, prefix_size);
  }

  // Looks at all slots, because the end of a loop over the filled ones would be mispredicted.
  uint32_t CountHeadsBelow(Order seen, uint64_t head) const {
    uint32_t bits = 0;
#pragma GCC unroll 15
    for (uint32_t slot = kSlots; slot > 0; --slot) {
      bits += bits + static_cast<uint32_t>(heads[slot - 1].load(std::memory_order_relaxed) < head);
    }
    return static_cast<uint32_t>(std::popcount(bits & ((1u << seen.count()) - 1)));
  }

  bool HasHeadAt(Order seen, uint32_t rank, uint64_t head) const {
    return rank < seen.count() && heads[seen.slot(rank)].load(std::memory_order_relaxed) == head;
  }

  // The number of keys below `target`, or at or below it if `or_equal`.
  uint32_t Rank(Order seen, std::string_view target, bool or_equal) const {
    const uint64_t head = HeadFor(target);
    uint32_t below = CountHeadsBelow(seen, head);
    if (!HasHeadAt(seen, below, head)) return below;
    uint32_t end = head == UINT64_MAX ? seen.count() : CountHeadsBelow(seen, head + 1);
    while (below < end) {
      const uint32_t middle = (below + end) / 2;
      const int relation = keys[seen.slot(middle)]->key().compare(target);
      if (relation < 0 || (relation == 0 && or_equal)) {
        below = middle + 1;
      } else {
        end = middle;
      }
    }
    return below;
  }

  // True if the halves of this full leaf can keep its prefix and heads, because a longer prefix
  // would gain at most two bytes. Then a split reads none of its keys.
  bool HasGoodPrefix() const {
    const Order seen = Load();
    const uint64_t first = heads[seen.slot(0)].load(std::memory_order_relaxed);
    const uint64_t last = heads[seen.slot(kSlots - 1)].load(std::memory_order_relaxed);
    return prefix_owner == nullptr && std::countl_zero(first ^ last) < 24;
  }

  // Prefetches the keys that the insertion of `key` into this leaf will read.
  void PrefetchKeysFor(std::string_view key) const {
    const Order seen = Load();
    if (seen.count() == kSlots && !HasGoodPrefix()) {
      for (const MemNode* const moved : keys) Prefetch(moved);
      return;
    }
    const uint64_t head = HeadFor(key);
    for (uint32_t rank = CountHeadsBelow(seen, head); HasHeadAt(seen, rank, head); ++rank) {
      Prefetch(keys[seen.slot(rank)]);
    }
  }

  // Fills the next slot. Readers see it only after Publish().
  uint32_t Fill(MemNode* key, uint64_t head) {
    const uint32_t slot = Order(order.load(std::memory_order_relaxed)).count();
    heads[slot].store(head, std::memory_order_relaxed);
    keys[slot] = key;
    return slot;
  }

  uint32_t Fill(MemNode* key) { return Fill(key, HeadFor(key->key())); }

  void Publish(uint32_t rank) {
    const Order old(order.load(std::memory_order_relaxed));
    order.store(old.WithNextSlotAt(rank).bits(), std::memory_order_release);
  }
};

// The links of a leaf in the tree lead to leaves in the tree, not to replaced ones.
struct KeyTree::Leaf : Page {
  std::atomic<Leaf*> next{nullptr};
  std::atomic<Leaf*> prev{nullptr};

  void Append(MemNode* node, uint64_t head) { Publish(Fill(node, head)); }
};

// The child after a separator holds the keys that are not below the separator.
struct KeyTree::Inner : Page {
  std::atomic<Page*> first_child{nullptr};
  std::array<std::atomic<Page*>, kSlots> children{};

  std::atomic<Page*>& Child(Order seen, uint32_t rank) {
    return rank == 0 ? first_child : children[seen.slot(rank - 1)];
  }

  const std::atomic<Page*>& Child(Order seen, uint32_t rank) const {
    return rank == 0 ? first_child : children[seen.slot(rank - 1)];
  }

  // Searches prefetch a child as a whole, because they need most of its lines one after the other.
  size_t child_bytes() const { return level == 1 ? sizeof(Leaf) : sizeof(Inner); }

  // Call this after loading a child that was chosen by `seen`. To split a child, the writer first
  // publishes an order with the right half, then replaces the child by its left half. So a reader
  // that loaded only the left half finds a changed order here.
  bool StillHas(Order seen) const { return Load().bits() == seen.bits(); }

  void Insert(uint32_t rank, MemNode* separator, Page* child) {
    children[Fill(separator)].store(child, std::memory_order_relaxed);
    Publish(rank);
  }
};

KeyTree::Order KeyTree::Order::WithNextSlotAt(uint32_t rank) const {
  NOKV_DCHECK(rank <= count() && count() < kSlots);
  const uint64_t slots = bits_ >> 4;
  const uint64_t before = slots & ((uint64_t{1} << (4 * rank)) - 1);
  const uint64_t behind = (slots >> (4 * rank)) << (4 * rank + 4);
  const uint64_t added = uint64_t{count()} << (4 * rank);
  return Order(((before | added | behind) << 4) | (count() + 1));
}

KeyTree::KeyTree(Arena* arena) : arena_(arena), root_(NewPage<Leaf>(0, {}, {})) {}

template <typename PageType>
PageType* KeyTree::NewPage(uint32_t level, const Fences& fences, const Fences& nearby) {
  auto* const page = new (arena_->Allocate(sizeof(PageType))) PageType;
  page->level = level;
  const MemNode* const low = fences.low != nullptr ? fences.low : nearby.low;
  const MemNode* const high = fences.high != nullptr ? fences.high : nearby.high;
  if (low == nullptr || high == nullptr) return page;
  page->prefix_size = CommonPrefix(low->key(), high->key());
  const bool is_open = fences.low == nullptr || fences.high == nullptr;
  if (is_open && page->prefix_size > 0) page->prefix_owner = low;
  return page;
}

const KeyTree::Leaf* KeyTree::FindLeaf(std::string_view key) const {
  const Page* page = root_.load(std::memory_order_acquire);
  while (page->level > 0) {
    const auto& inner = *static_cast<const Inner*>(page);
    const Order order = inner.Load();
    const Page* const child =
        inner.Child(order, inner.Rank(order, key, true)).load(std::memory_order_acquire);
    PrefetchBytes(child, inner.child_bytes());
    if (inner.StillHas(order)) page = child;
  }
  return static_cast<const Leaf*>(page);
}

void KeyTree::Insert(MemNode* node) {
  const std::string_view key = node->key();
  std::array<Step, kLevelsMax> way;
  Fences fences;
  Page* page = root_.load(std::memory_order_relaxed);
  while (page->level > 0) {
    auto& inner = *static_cast<Inner*>(page);
    const Order order = inner.Load();
    const uint32_t rank = inner.Rank(order, key, true);
    way[page->level] = {&inner, rank, fences};
    if (rank > 0) fences.low = inner.keys[order.slot(rank - 1)];
    if (rank < order.count()) fences.high = inner.keys[order.slot(rank)];
    page = inner.Child(order, rank).load(std::memory_order_relaxed);
  }
  auto* const leaf = static_cast<Leaf*>(page);
  const Order order = leaf->Load();
  const uint32_t rank = leaf->Rank(order, key, false);
  if (order.count() == kSlots) return ReplaceFullLeaf(leaf, rank, node, fences, way.data());
  leaf->Fill(node);
  leaf->Publish(rank);
}

void KeyTree::InsertAll(std::span<MemNode* const> nodes) {
  constexpr size_t kTogether = 16;
  std::array<Page*, kTogether> pages;
  while (!nodes.empty()) {
    const std::span<MemNode* const> group = nodes.first(std::min(nodes.size(), kTogether));
    nodes = nodes.subspan(group.size());
    pages.fill(root_.load(std::memory_order_relaxed));
    for (uint32_t level = pages[0]->level; level > 0; --level) {
      for (size_t i = 0; i < group.size(); ++i) {
        auto& inner = *static_cast<Inner*>(pages[i]);
        const Order order = inner.Load();
        const uint32_t rank = inner.Rank(order, group[i]->key(), true);
        pages[i] = inner.Child(order, rank).load(std::memory_order_relaxed);
        PrefetchBytes(pages[i], inner.child_bytes());
      }
    }
    for (size_t i = 0; i < group.size(); ++i) pages[i]->PrefetchKeysFor(group[i]->key());
    for (size_t i = 0; i < group.size(); ++i) {
      // Only full leaves are replaced. So one with room is still in the tree, for the same range.
      const Order order = pages[i]->Load();
      if (order.count() == kSlots) {
        Insert(group[i]);
        continue;
      }
      const uint32_t rank = pages[i]->Rank(order, group[i]->key(), false);
      pages[i]->Fill(group[i]);
      pages[i]->Publish(rank);
    }
  }
}

void KeyTree::ReplaceFullLeaf(Leaf* leaf, uint32_t rank, MemNode* node, const Fences& fences,
                              const Step* way) {
  const Order order = leaf->Load();
  std::array<MemNode*, kSlots + 1> nodes;
  for (uint32_t i = 0; i < kSlots; ++i) nodes[i < rank ? i : i + 1] = leaf->keys[order.slot(i)];
  nodes[rank] = node;
  // If keys are inserted in ascending order, the left page keeps all old keys, so it stays full.
  const bool is_ascending = rank == kSlots && order.slot(kSlots - 1) == kSlots - 1;
  const uint32_t left_size = is_ascending ? kSlots : kHalf;
  const bool keeps_prefix = leaf->HasGoodPrefix();
  const auto new_leaf = [&](const Fences& own) {
    if (!keeps_prefix) return NewPage<Leaf>(0, own, {nodes.front(), nodes.back()});
    auto* const page = NewPage<Leaf>(0, {}, {});
    page->prefix_size = leaf->prefix_size;
    return page;
  };
  Leaf* const left = new_leaf({fences.low, nodes[left_size]});
  Leaf* const right = new_leaf({nodes[left_size], fences.high});
  for (uint32_t i = 0; i < nodes.size(); ++i) {
    Leaf* const half = i < left_size ? left : right;
    const bool is_known = keeps_prefix && i != rank;
    half->Append(nodes[i], is_known ? leaf->heads[order.slot(i < rank ? i : i - 1)].load(
                                          std::memory_order_relaxed)
                                    : half->HeadFor(nodes[i]->key()));
  }

  Leaf* const prev = leaf->prev.load(std::memory_order_relaxed);
  Leaf* const next = leaf->next.load(std::memory_order_relaxed);
  left->prev.store(prev, std::memory_order_relaxed);
  left->next.store(right, std::memory_order_relaxed);
  right->prev.store(left, std::memory_order_relaxed);
  right->next.store(next, std::memory_order_relaxed);
  if (prev != nullptr) prev->next.store(left, std::memory_order_release);
  if (next != nullptr) next->prev.store(right, std::memory_order_release);
  Replace(way, 1, left, nodes[left_size], right);
}

void KeyTree::Replace(const Step* way, uint32_t level, Page* left, MemNode* separator,
                      Page* right) {
  NOKV_CHECK(level < kLevelsMax);
  const Step& step = way[level];
  if (step.page == nullptr) {
    const Order right_order = right->Load();
    auto* const root = NewPage<Inner>(
        level, {},
        {left->keys[left->Load().slot(0)], right->keys[right_order.slot(right_order.count() - 1)]});
    root->first_child.store(left, std::memory_order_relaxed);
    root->Insert(0, separator, right);
    root_.store(root, std::memory_order_release);
    return;
  }
  Inner& inner = *step.page;
  const Order order = inner.Load();
  if (order.count() < kSlots) {
    // Between the two writes, readers use the old child as the left half: it still has all these
    // keys.
    inner.Insert(step.rank, separator, right);
    inner.Child(order, step.rank).store(left, std::memory_order_release);
    return;
  }

  std::array<MemNode*, kSlots + 1> keys;
  std::array<Page*, kSlots + 2> children;
  for (uint32_t i = 0; i < kSlots; ++i) {
    const uint32_t to = i < step.rank ? i : i + 1;
    keys[to] = inner.keys[order.slot(i)];
    children[to + 1] = inner.Child(order, i + 1).load(std::memory_order_relaxed);
  }
  if (step.rank > 0) children[0] = inner.first_child.load(std::memory_order_relaxed);
  keys[step.rank] = separator;
  children[step.rank] = left;
  children[step.rank + 1] = right;
  const Fences nearby{keys.front(), keys.back()};
  auto* const lower = NewPage<Inner>(level, {step.fences.low, keys[kHalf]}, nearby);
  auto* const upper = NewPage<Inner>(level, {keys[kHalf], step.fences.high}, nearby);
  lower->first_child.store(children[0], std::memory_order_relaxed);
  upper->first_child.store(children[kHalf + 1], std::memory_order_relaxed);
  for (uint32_t i = 0; i < kHalf; ++i) lower->Insert(i, keys[i], children[i + 1]);
  for (uint32_t i = kHalf + 1; i < keys.size(); ++i) {
    upper->Insert(i - kHalf - 1, keys[i], children[i + 1]);
  }
  Replace(way, level + 1, lower, keys[kHalf], upper);
}

void KeyTree::Cursor::Stand(uint32_t rank) {
  rank_ = rank;
  node_ = leaf_->keys[order_.slot(rank)];
}

void KeyTree::Cursor::EnterAtFirst(const Leaf* leaf) {
  leaf_ = leaf;
  if (leaf == nullptr) return;
  order_ = leaf->Load();
  if (order_.count() == 0) {  // Only true for the first leaf of an empty tree.
    leaf_ = nullptr;
    return;
  }
  for (uint32_t rank = 1; rank < order_.count(); ++rank) Prefetch(leaf->keys[order_.slot(rank)]);
  PrefetchLine(leaf->next.load(std::memory_order_relaxed));
  Stand(0);
}

void KeyTree::Cursor::EnterAtLast(const Leaf* leaf) {
  leaf_ = leaf;
  if (leaf == nullptr) return;
  order_ = leaf->Load();
  if (order_.count() == 0) {
    leaf_ = nullptr;
    return;
  }
  Stand(order_.count() - 1);
}

void KeyTree::Cursor::SeekToFirst() {
  const Page* page = tree_->root_.load(std::memory_order_acquire);
  while (page->level > 0) {
    page = static_cast<const Inner*>(page)->first_child.load(std::memory_order_acquire);
  }
  EnterAtFirst(static_cast<const Leaf*>(page));
}

void KeyTree::Cursor::SeekToLast() {
  const Page* page = tree_->root_.load(std::memory_order_acquire);
  while (page->level > 0) {
    const auto& inner = *static_cast<const Inner*>(page);
    const Order order = inner.Load();
    const Page* const child = inner.Child(order, order.count()).load(std::memory_order_acquire);
    if (inner.StillHas(order)) page = child;
  }
  EnterAtLast(static_cast<const Leaf*>(page));
}

void KeyTree::Cursor::Seek(std::string_view target) {
  leaf_ = tree_->FindLeaf(target);
  order_ = leaf_->Load();
  const uint32_t rank = leaf_->Rank(order_, target, false);
  if (rank == order_.count()) return EnterAtFirst(leaf_->next.load(std::memory_order_acquire));
  Stand(rank);
  for (uint32_t ahead = rank + 1; ahead < order_.count(); ++ahead) {
    Prefetch(leaf_->keys[order_.slot(ahead)]);
  }
}

void KeyTree::Cursor::SeekForPrev(std::string_view target) {
  leaf_ = tree_->FindLeaf(target);
  order_ = leaf_->Load();
  const uint32_t rank = leaf_->Rank(order_, target, true);
  if (rank == 0) return EnterAtLast(leaf_->prev.load(std::memory_order_acquire));
  Stand(rank - 1);
}

void KeyTree::Cursor::Next() {
  if (rank_ + 1 < order_.count()) return Stand(rank_ + 1);
  EnterAtFirst(leaf_->next.load(std::memory_order_acquire));
}

void KeyTree::Cursor::Prev() {
  if (rank_ > 0) return Stand(rank_ - 1);
  EnterAtLast(leaf_->prev.load(std::memory_order_acquire));
}

}  // namespace nokv::lsm
