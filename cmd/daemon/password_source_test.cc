#include "cmd/daemon/password_source.h"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <string_view>
#include <unistd.h>

namespace nokv::daemon::password_source_test {
namespace {

// Reads from a pipe, as with --password-file <(COMMAND) in a shell.
absl::StatusOr<std::string> PasswordIn(std::string_view content) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  REQUIRE(write(ends[1], content.data(), content.size()) == static_cast<ssize_t>(content.size()));
  close(ends[1]);
  absl::StatusOr<std::string> password = ReadPasswordFile(fmt::format("/dev/fd/{}", ends[0]));
  close(ends[0]);
  return password;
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
