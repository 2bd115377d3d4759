#include "ops/topology/saved_text.h"

#include <catch2/catch.hpp>

namespace nokv::config::saved_text_test {

TEST_CASE("text is read however it was saved", "[config]") {
  using namespace std::string_literals;
  const std::string saved = GENERATE(
      "a\n\xc3\xa4\n"s, "\xef\xbb\xbf\x61\n\xc3\xa4\n"s, "a\r\xc3\xa4\r"s, "a\r\xc3\xa4\n"s,
      "a\r\r\n\xc3\xa4\r\n"s, "\xff\xfe\x61\0\n\0\xe4\0\n\0"s, "\xfe\xff\0\x61\0\r\0\xe4\0\r"s);
  CHECK(DecodeSavedText(saved).value_or("refused") == "a\n\xc3\xa4\n");
}

TEST_CASE("empty lines, and bytes that are no text, stay", "[config]") {
  const std::string saved = GENERATE(as<std::string>(), "\n\nput k \xe4\n\nget k", "");
  CHECK(DecodeSavedText(saved).value_or("refused") == saved);
}

TEST_CASE("incomplete UTF-16 is refused", "[config]") {
  CHECK(absl::IsInvalidArgument(DecodeSavedText("\xff\xfe\x61").status()));
}

}  // namespace nokv::config::saved_text_test
