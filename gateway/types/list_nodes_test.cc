// Tests the shape of a list's directory, with more nodes than tests of whole lists can afford.
#include "gateway/types/list_nodes.h"

#include "engine/base/random.h"
#include "gateway/command/fake_keyspace.h"

#include <absl/container/flat_hash_map.h>
#include <catch2/catch.hpp>

namespace nokv::types::list_nodes_test {
namespace {

// The nodes of a header, and the pages below them. Each leaf has one element.
class Directory {
 public:
  explicit Directory(size_t nodes_max) : nodes_max_(nodes_max) {}

  void Insert(uint64_t index) {
    nodes_.insert(index == size_ ? nodes_.end() : Open(index), {.size = 1});
    ++size_;
    Fold();
  }

  void Remove(uint64_t index) {
    nodes_.erase(Open(index));
    --size_;
    Fold();
  }

  uint64_t size() const { return size_; }

  // The most pages that were above an element at any time.
  int depth() const { return depth_; }

 private:
  ListNodes::iterator Open(uint64_t index) {
    auto node = nodes_.begin();
    while (index >= node->size || node->level > 0) {
      if (index >= node->size) {
        index -= (node++)->size;
        continue;
      }
      const ListNodes inside = std::move(pages_.extract(node->id).mapped());
      node = nodes_.insert(nodes_.erase(node), inside.begin(), inside.end());
    }
    return node;
  }

  void Fold() {
    const auto put = [this](std::span<const ListNode> nodes) {
      for (const ListNode& node : nodes) depth_ = std::max(depth_, node.level + 1);
      pages_[next_page_].assign(nodes.begin(), nodes.end());
      return next_page_++;
    };
    FoldNodes(nodes_max_, put, &nodes_);
  }

  const size_t nodes_max_;
  ListNodes nodes_;
  absl::flat_hash_map<int64_t, ListNodes> pages_;
  int64_t next_page_ = 0;
  uint64_t size_ = 0;
  int depth_ = 0;
};

TEST_CASE("the directory of a long list stays flat", "[types]") {
  const size_t nodes_max = GENERATE(32, 128);
  Directory list(nodes_max);
  Random random(1);
  SECTION("pushes at one end") {
    for (int i = 0; i < 2'000'000; ++i) list.Insert(0);
  }
  SECTION("pushes at both ends") {
    for (int i = 0; i < 500'000; ++i) list.Insert(random.OneIn(2) ? 0 : list.size());
  }
  SECTION("a queue") {
    for (int i = 0; i < 500'000; ++i) {
      list.Insert(list.size());
      if (i > 200'000) list.Remove(0);
    }
  }
  SECTION("changes everywhere") {
    for (int i = 0; i < 100'000; ++i) list.Insert(list.size());
    for (int i = 0; i < 20'000; ++i) {
      list.Insert(random.Uniform(list.size()));
      list.Remove(random.Uniform(list.size()));
    }
  }
  CAPTURE(nodes_max);
  CHECK(list.depth() <= (nodes_max == 32 ? 14 : 5));
}

TEST_CASE("a page that was stored with the kind of a leaf is opened", "[types]") {
  ManualClock clock;
  command::FakeKeyspace keyspace(clock);
  const backend::Collection collection = *keyspace.NewCollection(0, "k");
  const auto encode = [](const ListNodes& nodes) {
    std::string bytes;
    PutNodes(bytes, nodes);
    return bytes;
  };
  const auto put_page = [&](int64_t id, const ListNodes& nodes) {
    keyspace.PutRecord(collection, KeyOf({.level = 1, .id = id}), keyspace.Keep(encode(nodes)));
  };
  const ListNodes leaves(100, {.size = 100});
  put_page(0, leaves);
  put_page(1, {{.level = 127, .id = 0, .size = 10'000}});
  put_page(2, {{.level = 0, .id = 1, .size = 10'000}});
  ListNodes nodes = {{.level = 1, .id = 2, .size = 10'000}};
  const auto all = [](uint64_t, const ListNode&) { return true; };
  REQUIRE(OpenPages(keyspace, collection, all, &nodes, nullptr).ok());
  CHECK(encode(nodes) == encode(leaves));

  // A page that contains itself is damaged.
  nodes = {{.level = 1, .id = 3, .size = 5}};
  put_page(3, nodes);
  CHECK(absl::IsDataLoss(OpenPages(keyspace, collection, all, &nodes, nullptr)));
}

}  // namespace
}  // namespace nokv::types::list_nodes_test
