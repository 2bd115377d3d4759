#include "lib/hot/hot_keys.h"

#include "engine/base/random.h"
#include "lib/hot/sampler.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::hot {
namespace {

TEST_CASE("hot keys and their rates are found among many others, with few samples", "[hot]") {
  ManualClock clock;
  Sampler sampler(clock, /*seed=*/1);
  HotKeys keys(clock);
  Random random(2);
  int samples = 0;
  for (int i = 0; i < 2'000'000; ++i) {  // 100,000 operations a second.
    clock.Advance(absl::Microseconds(10));
    const uint32_t weight = sampler.Next();
    if (weight == 0) continue;
    ++samples;
    if (i % 10 == 0) {
      keys.Note({.bytes = "read"}, Use::kRead, weight);
    } else if (i % 10 == 1) {
      keys.Note({.bytes = "both", .space = 3}, i % 20 == 1 ? Use::kRead : Use::kWrite, weight);
    } else {
      const std::string other = std::to_string(random.Next());
      keys.Note({.bytes = other}, random.OneIn(2) ? Use::kRead : Use::kWrite, weight);
    }
  }
  CHECK(samples < 50'000);
  const Hottest hottest = keys.List(3);
  REQUIRE(hottest.most_read.size() == 2);
  CHECK(hottest.most_read[0].key == "read");
  CHECK(hottest.most_read[0].reads_per_second == Approx(10'000).epsilon(0.2));
  CHECK(hottest.most_read[0].writes_per_second == 0);
  CHECK(hottest.most_read[1].key == "both");
  const KeyRates& written = hottest.most_written.at(0);
  CHECK(written.key == "both");
  CHECK(written.space == 3);
  CHECK(written.reads_per_second == Approx(5'000).epsilon(0.2));
  CHECK(written.writes_per_second == Approx(5'000).epsilon(0.2));
}

TEST_CASE("an even load has no hot key", "[hot]") {
  ManualClock clock;
  HotKeys keys(clock);
  Random random(3);
  for (int i = 1; i <= 20'000; ++i) {  // 700,000 reads a second of 100,000 keys.
    clock.Advance(absl::Microseconds(500));
    const std::string key = std::to_string(random.Uniform(100'000));
    keys.Note({.bytes = key}, Use::kRead, 350);
    if (i % 1000 == 0) REQUIRE(keys.List(1).most_read.empty());
  }
}

TEST_CASE("a key that is no longer used gives way to another, and disappears", "[hot]") {
  ManualClock clock;
  HotKeys keys(clock);
  for (int i = 0; i < 1000; ++i) keys.Note({.bytes = "old"}, Use::kWrite, 1);
  clock.Advance(absl::Seconds(20));
  for (int i = 0; i < 100; ++i) keys.Note({.bytes = "new"}, Use::kWrite, 1);
  REQUIRE(keys.List(10).most_written.size() == 2);
  CHECK(keys.List(10).most_written[0].key == "new");
  clock.Advance(absl::Minutes(1));
  CHECK(keys.List(10).most_written.empty());
}

TEST_CASE("the number and the length of the keys that are kept are bounded", "[hot]") {
  ManualClock clock;
  HotKeys keys(clock);
  for (int i = 0; i < 1000; ++i) {
    const std::string key = std::string(1000, 'k') + std::to_string(i);
    keys.Note({.bytes = key}, Use::kRead, 1);
  }
  const Hottest hottest = keys.List(1000);
  REQUIRE(hottest.most_read.size() == TopKeys::kKeysMax);
  CHECK(hottest.most_read[0].key == std::string(TopKeys::kKeyBytesMax, 'k'));
}

TEST_CASE("every operation is a sample again when the load has fallen", "[hot]") {
  ManualClock clock;
  Sampler sampler(clock, /*seed=*/1);
  const auto count_samples = [&](int operations, absl::Duration gap) {
    int samples = 0;
    for (int i = 0; i < operations; ++i) {
      clock.Advance(gap);
      samples += sampler.Next() > 0 ? 1 : 0;
    }
    return samples;
  };
  CHECK(count_samples(100'000, absl::Microseconds(1)) < 1000);
  count_samples(5000, absl::Milliseconds(10));
  CHECK(count_samples(1000, absl::Milliseconds(10)) == 1000);
}

}  // namespace
}  // namespace nokv::hot
