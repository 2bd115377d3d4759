// Finds the ranges that contain a key, among many that may overlap. It is a treap, ordered by the
// starts, in which each node knows the last end below it.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv::store {

class IntervalTree {
 public:
  // The keys must stay valid until Erase(). An empty `end` means no bound. The ranges of one `id`
  // must have different starts.
  void Insert(std::string_view start, std::string_view end, uint64_t id) {
    auto node = std::make_unique<Node>(Node{{start, id}, end, end, random_.Next()});
    auto [before, after] = Split(std::move(root_), node->order);
    root_ = Join(Join(std::move(before), std::move(node)), std::move(after));
  }

  // The range must be in the tree.
  void Erase(std::string_view start, uint64_t id) { Erase(root_, {start, id}); }

  // Calls visit(id) for each range with the key.
  template <typename Visit>
  void Find(std::string_view key, const Visit& visit) const {
    Find(root_.get(), key, visit);
  }

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;
  using Order = std::pair<std::string_view, uint64_t>;

  struct Node {
    Order order;
    std::string_view end;
    std::string_view last_end;
    uint64_t priority = 0;
    Tree left = {};
    Tree right = {};
  };

  static Tree Updated(Tree node) {
    node->last_end = node->end;
    for (const Node* const child : {node->left.get(), node->right.get()}) {
      if (child != nullptr && EndsBefore(node->last_end, child->last_end)) {
        node->last_end = child->last_end;
      }
    }
    return node;
  }

  static std::pair<Tree, Tree> Split(Tree node, const Order& at) {
    if (node == nullptr) return {};
    const bool is_before = node->order < at;
    Tree& child = is_before ? node->right : node->left;
    std::pair<Tree, Tree> halves = Split(std::move(child), at);
    Tree& half = is_before ? halves.first : halves.second;
    child = std::move(half);
    half = Updated(std::move(node));
    return halves;
  }

  static Tree Join(Tree left, Tree right) {
    if (left == nullptr) return right;
    if (right == nullptr) return left;
    if (left->priority > right->priority) {
      left->right = Join(std::move(left->right), std::move(right));
      return Updated(std::move(left));
    }
    right->left = Join(std::move(left), std::move(right->left));
    return Updated(std::move(right));
  }

  static void Erase(Tree& node, const Order& order) {
    if (node->order == order) {
      node = Join(std::move(node->left), std::move(node->right));
      return;
    }
    Erase(order < node->order ? node->left : node->right, order);
    node = Updated(std::move(node));
  }

  template <typename Visit>
  static void Find(const Node* node, std::string_view key, const Visit& visit) {
    const auto is_before = [key](std::string_view end) { return end.empty() || key < end; };
    for (; node != nullptr && is_before(node->last_end); node = node->right.get()) {
      Find(node->left.get(), key, visit);
      if (key < node->order.first) return;
      if (is_before(node->end)) visit(node->order.second);
    }
  }

  Tree root_;
  Random random_{1};  // Decides only the shape.
};

}  // namespace nokv::store
