#include "lib/hot/write_limit.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::hot {
namespace {

constexpr uint64_t kSecondNanos = 1'000'000'000;

bool TryWrite(WriteLimit& limit, const Key& key, uint64_t now_nanos) {
  if (!limit.Allows(key, now_nanos)) return false;
  limit.Count(key, now_nanos);
  return true;
}

TEST_CASE("a key gets the writes of a second at once, and then its rate", "[hot]") {
  const uint64_t rate = GENERATE(1u, 7u, 1000u);
  WriteLimit limit(rate);
  uint64_t allowed = 0;
  for (int i = 0; i < 2000; ++i) allowed += TryWrite(limit, {.bytes = "k"}, 0) ? 1 : 0;
  CHECK(allowed == rate);
  CHECK(limit.Allows({.bytes = "other"}, 0));
  CHECK(limit.Allows({.bytes = "k", .space = 1}, 0));
  for (uint64_t now = 0; now <= 3 * kSecondNanos; now += 100'000) {
    allowed += TryWrite(limit, {.bytes = "k"}, now) ? 1 : 0;
  }
  CHECK(allowed == 4 * rate);
}

TEST_CASE("many other keys neither free a hot key nor are refused", "[hot]") {
  WriteLimit limit(100);
  int allowed = 0;
  int others_refused = 0;
  for (uint64_t i = 0; i < 500'000; ++i) {  // For one second.
    const uint64_t now = i * 2000;
    if (i % 100 == 0) allowed += TryWrite(limit, {.bytes = "hot"}, now) ? 1 : 0;
    const std::string other = std::to_string(i);
    others_refused += TryWrite(limit, {.bytes = other}, now) ? 0 : 1;
  }
  CHECK(allowed >= 199);
  CHECK(allowed <= 202);
  CHECK(others_refused == 0);
}

TEST_CASE("writes beyond the limit delay later ones, but not for long", "[hot]") {
  WriteLimit limit(10);
  for (int i = 0; i < 1000; ++i) limit.Count({.bytes = "k"}, 0);
  CHECK_FALSE(limit.Allows({.bytes = "k"}, kSecondNanos));
  CHECK(limit.Allows({.bytes = "k"}, kSecondNanos + kSecondNanos / 10));
}

}  // namespace
}  // namespace nokv::hot
