#include "lib/auth/users/key_ranges.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <set>

namespace nokv::users {
namespace {

// Returns all keys of up to three bytes from a small alphabet with the extreme bytes, in order.
std::vector<std::string> SmallKeys() {
  std::set<std::string> keys = {""};
  for (int length = 0; length < 3; ++length) {
    for (const std::string& key : std::set<std::string>(keys)) {
      for (const char c : {'\0', 'a', 'b', 'c', '\xfe', '\xff'}) keys.insert(key + c);
    }
  }
  return {keys.begin(), keys.end()};
}

std::vector<std::string> Choose(Random& random, const std::vector<std::string>& keys, size_t most,
                                size_t bytes_max) {
  std::vector<std::string> chosen(random.Uniform(most + 1));
  for (std::string& key : chosen) key = keys[random.Uniform(keys.size())].substr(0, bytes_max);
  return chosen;
}

bool IsIn(const std::string& key, const std::string& start, const std::string& end) {
  return start <= key && (end.empty() || key < end);
}

TEST_CASE("ranges cover exactly the keys with one of the prefixes", "[users]") {
  const std::vector<std::string> keys = SmallKeys();
  for (uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::vector<std::string> prefixes = Choose(random, keys, 5, random.Uniform(3));
    const KeyRanges ranges(prefixes);
    const auto has_prefix = [&](const std::string& key) {
      return !key.starts_with('\xff') &&
             std::any_of(prefixes.begin(), prefixes.end(),
                         [&](const std::string& prefix) { return key.starts_with(prefix); });
    };
    REQUIRE(std::all_of(keys.begin(), keys.end(), [&](const std::string& key) {
      return ranges.Covers(key) == has_prefix(key);
    }));
    for (int i = 0; i < 50; ++i) {
      const std::string& start = keys[random.Uniform(keys.size())];
      const std::string& end = keys[random.Uniform(keys.size())];
      if (!ranges.Covers(start, end)) continue;
      REQUIRE(std::all_of(keys.begin(), keys.end(), [&](const std::string& key) {
        return !IsIn(key, start, end) || key.starts_with('\xff') || has_prefix(key);
      }));
    }
  }
}

TEST_CASE("a range may span prefixes that touch, but no gap and no system keys", "[users]") {
  const KeyRanges ranges({"b", "a", "d"});
  CHECK(ranges.Covers("a", "c"));
  CHECK_FALSE(ranges.Covers("a", "e"));
  CHECK_FALSE(ranges.Covers("d", ""));
  CHECK(KeyRanges({""}).Covers("", ""));
  CHECK_FALSE(KeyRanges({""}).Covers("\xff", ""));
}

TEST_CASE("hidden regions route each covered key rightly, and show no other key", "[users]") {
  const std::vector<std::string> keys = SmallKeys();
  for (uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const KeyRanges ranges(Choose(random, keys, 4, 2));
    std::set<std::string> borders = {""};
    for (const std::string& border : Choose(random, keys, 12, 3)) borders.insert(border);

    std::string next_start;
    for (auto border = borders.begin(); border != borders.end(); ++border) {
      const std::string& start = *border;
      const std::string end = std::next(border) == borders.end() ? "" : *std::next(border);
      const bool is_hidden = ranges.IsHidden(start, end);
      const std::string shown_start = ranges.HideStart(start);
      const std::string shown_end = ranges.HideEnd(end);
      REQUIRE(std::all_of(keys.begin(), keys.end(), [&](const std::string& key) {
        const bool is_shown = !is_hidden && IsIn(key, shown_start, shown_end);
        return is_shown == IsIn(ranges.LookupKey(key), start, end) &&
               (!ranges.Covers(key) || ranges.LookupKey(key) == key);
      }));
      if (is_hidden) continue;
      REQUIRE(shown_start == next_start);
      next_start = shown_end;
      // The end of a prefix has at most two bytes.
      REQUIRE((ranges.Covers(shown_end) || shown_end.size() <= 2));
    }
    REQUIRE(next_start.empty());
  }
}

}  // namespace
}  // namespace nokv::users
