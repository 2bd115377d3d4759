#include "gateway/backend/record_changes.h"

#include "engine/base/random.h"
#include "gateway/backend/key_encoding.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace nokv::backend {
namespace {

TEST_CASE("the sorted changes include those that came after the last sorting", "[record_changes]") {
  const Collection collection{.id = 7};
  Random random(5);
  Arena arena;
  RecordChanges changes;
  std::map<std::string, std::string> model;
  for (int step = 0; step < 3000; ++step) {
    const std::string key = std::to_string(random.Uniform(200));
    const std::string encoded = RecordKey(collection, key);
    const RecordChanges::Change* const before = changes.Find(encoded);
    REQUIRE((before != nullptr) == model.contains(encoded));
    if (before != nullptr) REQUIRE(before->value == model[encoded]);
    model[encoded] = std::to_string(step);
    changes.Set(arena, collection, key, {.value = arena.Copy(model[encoded])});
    REQUIRE(changes.size() == model.size());
    if (random.OneIn(20)) {
      const auto is_same = [](const auto& expected, const auto& found) {
        return expected.first == found.first && expected.second == found.second.value;
      };
      const RecordChanges::Map& sorted = changes.sorted();
      REQUIRE(std::equal(model.begin(), model.end(), sorted.begin(), sorted.end(), is_same));
    }
    if (random.OneIn(500)) {
      changes.Clear();
      model.clear();
    }
  }
}

TEST_CASE("the last change of a record counts, also if nobody has looked it up",
          "[record_changes]") {
  const Collection collection{.id = 7};
  const int rounds = GENERATE(20, 10'000);
  Arena arena;
  RecordChanges changes;
  for (int i = 0; i < rounds; ++i) changes.Set(arena, collection, "key", {.value = "old"});
  changes.Set(arena, collection, "key", {.value = "new"});
  const std::string encoded = RecordKey(collection, "key");
  CHECK(changes.size() < 9000);

  std::string_view last;
  SECTION("in turn") {
    changes.ForEach([&](const RecordChanges::Item& item) { last = item.second.value; });
  }
  SECTION("by its key") { last = changes.Find(encoded)->value; }
  SECTION("sorted") { last = changes.sorted().at(encoded).value; }
  SECTION("in a range") {
    const EncodedRange all({.collection = collection});
    last = changes.Within({&all, 1}).at(encoded).value;
  }
  CHECK(last == "new");
}

TEST_CASE("the changes within ranges are complete, whatever the bounds are", "[record_changes]") {
  Random random(9);
  const auto random_key = [&](const std::string& prefix) {
    std::string key = prefix;
    for (uint64_t size = random.Uniform(12); size > 0; --size)
      key += "\x00\x01\xff"[random.Uniform(3)];
    return key;
  };
  size_t left_out = 0;
  for (int round = 0; round < 300; ++round) {
    const std::string prefix(random.Uniform(10), 'p');
    const auto random_collection = [&] { return Collection{.id = random.OneIn(20) ? 8u : 7u}; };
    Arena arena;
    RecordChanges changes;
    for (int i = 0; i < 100; ++i) changes.Set(arena, random_collection(), random_key(prefix), {});
    std::vector<EncodedRange> ranges;
    for (uint64_t count = 1 + random.Uniform(6); count > 0; --count) {
      const std::string start = random_key(prefix);
      const std::string end = random.OneIn(2) ? random_key(start) : random_key(prefix);
      ranges.emplace_back(
          RecordRange{.collection = random_collection(), .start = start, .end = end});
    }

    const RecordChanges::Map& within = changes.Within(ranges);

    changes.ForEach([&](const RecordChanges::Item& item) {
      const bool is_inside = std::any_of(ranges.begin(), ranges.end(), [&](const auto& range) {
        return range.start <= item.first && item.first < range.end;
      });
      if (is_inside) REQUIRE(within.contains(item.first));
      if (!within.contains(item.first)) ++left_out;
    });
  }
  CHECK(left_out > 1000);
}

}  // namespace
}  // namespace nokv::backend
