// The keys of a memtable in order: a B+ tree that one thread fills while others read.
//
// A page has 15 slots and one 64-bit word that holds the number of filled slots and their key order
// (Mao, Kohler, Morris: "Cache Craftiness for Fast Multicore Key-Value Storage", 2012). Adding a
// key fills the next slot and then writes a new word. A filled slot never changes. A full page is
// replaced by two new pages, and stays unchanged for readers that still use it.
//
// All keys of a page share a prefix. A slot holds the 8 bytes of its key after that prefix, so a
// search reads a key itself only where these bytes are equal. A page at the edge of the tree takes
// the prefix of the keys that it has at first. For keys without it, the slot has 0 or UINT64_MAX.
//
// Invariants
// 1. A page or a slot is complete before the one atomic write (release) that publishes it.
// 2. A page covers the keys between its lower and its upper fence, which never change. From its
//    publication until its replacement, the page and the pages below it hold all these keys.
// 3. So a reader that holds a page, replaced or not, finds through it and its links every key that
//    was in the tree when the reader started. It may or may not see keys added later.
//
// Thread-safety: one writer at a time, and any number of cursors at the same time.
#pragma once

#include "engine/lsm/arena.h"
#include "engine/lsm/mem_node.h"

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>

namespace nokv::lsm {

class KeyTree {
  struct Page;
  struct Leaf;
  struct Inner;

 public:
  // `arena` and all inserted nodes must outlive the tree.
  explicit KeyTree(Arena* arena);

  KeyTree(const KeyTree&) = delete;
  KeyTree& operator=(const KeyTree&) = delete;

  // The tree must not contain the key of `node` yet.
  void Insert(MemNode* node);

  // Inserts several nodes. This is faster, because their searches wait for memory at the same time.
  void InsertAll(std::span<MemNode* const> nodes);

  // The slots of a page in key order, and their number, in one word.
  class Order {
   public:
    static constexpr uint32_t kSlots = 15;

    Order() = default;

    explicit Order(uint64_t bits) : bits_(bits) {}

    uint64_t bits() const { return bits_; }

    uint32_t count() const { return bits_ & 15; }

    uint32_t slot(uint32_t rank) const { return (bits_ >> (4 + 4 * rank)) & 15; }

    // Returns this order with slot number count() inserted at `rank`.
    Order WithNextSlotAt(uint32_t rank) const;

   private:
    uint64_t bits_ = 0;
  };

  // A position in key order. Shows each leaf as it was when the cursor came to it.
  // Thread-safety: none, but the writer may run at the same time.
  class Cursor {
   public:
    explicit Cursor(const KeyTree& tree) : tree_(&tree) {}

    bool Valid() const { return leaf_ != nullptr; }

    void SeekToFirst();
    void SeekToLast();
    void Seek(std::string_view target);         // First key >= target.
    void SeekForPrev(std::string_view target);  // Last key <= target.
    void Next();
    void Prev();

    const MemNode& node() const { return *node_; }

   private:
    void EnterAtFirst(const Leaf* leaf);  // `leaf` may be null.
    void EnterAtLast(const Leaf* leaf);
    void Stand(uint32_t rank);

    const KeyTree* const tree_;
    const Leaf* leaf_ = nullptr;
    Order order_;
    uint32_t rank_ = 0;
    const MemNode* node_ = nullptr;
  };

 private:
  // A tree of 2^32 keys has at most eleven levels: pages are split into halves of eight.
  static constexpr uint32_t kLevelsMax = 16;

  // The key range of a page: low <= key < high. Null: no bound on that side.
  struct Fences {
    const MemNode* low = nullptr;
    const MemNode* high = nullptr;
  };

  // One step of the descent from the root to a leaf: an inner page and the child that was chosen.
  struct Step {
    Inner* page = nullptr;
    uint32_t rank = 0;
    Fences fences;
  };

  const Leaf* FindLeaf(std::string_view key) const;
  void ReplaceFullLeaf(Leaf* leaf, uint32_t rank, MemNode* node, const Fences& fences,
                       const Step* way);
  // Replaces the child that `way` took at `level` by `left` and `right`.
  void Replace(const Step* way, uint32_t level, Page* left, MemNode* separator, Page* right);

  // Where a fence is missing, the key of `nearby` helps to choose the prefix.
  template <typename PageType>
  PageType* NewPage(uint32_t level, const Fences& fences, const Fences& nearby);

  Arena* const arena_;
  std::atomic<Page*> root_;
};

}  // namespace nokv::lsm
