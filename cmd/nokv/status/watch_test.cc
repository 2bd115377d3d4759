#include "cmd/nokv/status/watch.h"

#include <catch2/catch.hpp>

namespace nokv::cli::watch_test {
namespace {

TEST_CASE("a report keeps its first lines on a small screen", "[cli]") {
  const std::string text = "a\n\n" + std::string(60, 'b') + "\nc\n";
  CHECK(FitToScreen(text, {}) == text);
  CHECK(FitToScreen(text, {.rows = 5, .columns = 60}) == text);
  CHECK(FitToScreen(text, {.rows = 5, .columns = 59}) == "a\n\n(more in a larger window)\n");
}

}  // namespace
}  // namespace nokv::cli::watch_test
