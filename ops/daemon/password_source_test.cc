#include "ops/daemon/password_source.h"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <string_view>
#include <unistd.h>

namespace nokv::daemon::password_source_test {
namespace {

// Reads from a pipe, as with --password-file <(COMMAND) in a shell.
auto ReadFromPipe(std::string_view content, const auto& read) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  REQUIRE(write(ends[1], content.data(), content.size()) == static_cast<ssize_t>(content.size()));
  close(ends[1]);
  auto password = read(fmt::format("/dev/fd/{}", ends[0]));
  close(ends[0]);
  return password;
}

absl::StatusOr<std::string> PasswordIn(std::string_view content) {
  return ReadFromPipe(content, ReadPasswordFile);
}

TEST_CASE("a file that sets a password must have nothing else", "[daemon]") {
  const auto to_set = [](const std::string& path) {
    return ReadPasswordToSet({.file = path}).value().value();
  };
  for (const char* content : {"a b", "#a#b #1\n", "\ufeffk\u00e4se\r\n"}) {
    CHECK(ReadFromPipe(content, to_set).flaw.ok());
  }
  for (const char* content :
       {"a\n\n", "\na", "a\r\n\r\n", "a\r", "# shop\na\n", "a\nshop", "# shop", "a # shop\n",
        "a\tshop", "a \r\n", " a", "a\u00a0", "a\x1a"}) {
    CAPTURE(content);
    const PasswordToSet password = ReadFromPipe(content, to_set);
    CHECK_THAT(password.flaw.ToString(), Catch::Contains("leave only the password"));
    CHECK(password.text == PasswordIn(content).value());
  }
}

TEST_CASE("a password file may end with one line break, and have a byte order mark", "[daemon]") {
  for (const char* content : {"a b", "a b\n", "a b\r\n", "\357\273\277a b\r\n"}) {
    CHECK(PasswordIn(content).value() == "a b");
  }
  CHECK(PasswordIn(std::string_view("\377\376a\0\r\0\n\0", 8)).value() == "a");
  CHECK(PasswordIn(" a \n\n").value() == " a \n");
  CHECK(PasswordIn(std::string(kPasswordBytesMax, 'a') + "\r\n").ok());
}

TEST_CASE("an empty, endless or missing password file is an error", "[daemon]") {
  CHECK_THAT(PasswordIn("\r\n").status().ToString(), Catch::Contains("is empty"));
  CHECK(absl::IsInvalidArgument(PasswordIn(std::string(kPasswordBytesMax + 1, 'a')).status()));
  CHECK_THAT(ReadPasswordFile("/dev/zero").status().ToString(), Catch::Contains("longer than"));
  CHECK(absl::IsNotFound(ReadPasswordFile("/no/such/file").status()));
  CHECK_FALSE(ReadPasswordFile("/").ok());
}

TEST_CASE("a password file counts before a variable", "[daemon]") {
  const std::string name = "NOKV_TEST_PASSWORD";
  CHECK_FALSE(ReadPassword({.variable = name}).value());
  setenv(name.c_str(), "secret", 1);
  CHECK(ReadPassword({.variable = name}).value() == "secret");
  CHECK_FALSE(ReadPassword({.file = "/no/such/file", .variable = name}).ok());
  unsetenv(name.c_str());
}

}  // namespace
}  // namespace nokv::daemon::password_source_test
