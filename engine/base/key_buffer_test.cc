#include "engine/base/key_buffer.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv {
namespace {

TEST_CASE("a key buffer keeps the start of its key, also while it grows", "[base][key_buffer]") {
  Random random(3);
  KeyBuffer buffer;
  std::string model;
  for (size_t step = 0; step < 2000; ++step) {
    const size_t kept = random.Uniform(model.size() + 1);
    std::string rest(random.Uniform(step % 2 == 0 ? step + 1 : 40), '\0');
    for (char& byte : rest) byte = static_cast<char>(random.Next());
    buffer.ReplaceAfter(kept, rest);
    model = model.substr(0, kept) + rest;
    REQUIRE(buffer.view() == model);
  }
  buffer.Assign({});
  REQUIRE(buffer.view().empty());
}

}  // namespace
}  // namespace nokv
