#include "engine/base/key_compare.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::key_compare_test {
namespace {

TEST_CASE("keys of all lengths compare as strings do", "[base][key_compare]") {
  Random random(7);
  for (int i = 0; i < 20'000; ++i) {
    std::string a(random.Uniform(80), '\0');
    for (char& byte : a) byte = static_cast<char>(random.Next());
    std::string b = a;
    if (random.Uniform(2) == 0) b.resize(random.Uniform(80));
    for (uint64_t changes = random.Uniform(3); changes > 0 && !b.empty(); --changes) {
      b[random.Uniform(b.size())] = static_cast<char>(random.Next());
    }
    REQUIRE((CompareKeys(a, b) < 0) == (a < b));
    REQUIRE((CompareKeys(a, b) > 0) == (a > b));
    REQUIRE(AreEqualKeys(a, b) == (a == b));
  }
}

}  // namespace
}  // namespace nokv::key_compare_test
