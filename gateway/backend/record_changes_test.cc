#include "gateway/backend/record_changes.h"

#include "engine/base/random.h"
#include "gateway/backend/key_encoding.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>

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
    REQUIRE(changes.all().size() == model.size());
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

}  // namespace
}  // namespace nokv::backend
