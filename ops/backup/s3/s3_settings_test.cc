#include "ops/backup/s3/s3_settings.h"

#include "engine/vfs/directories.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

// Only computes the settings: no test of this folder opens a connection.
absl::StatusOr<S3Settings> SettingsFor(std::string_view address,
                                       std::map<std::string, std::string> variables = {}) {
  vfs::MemFileSystem files;
  variables.emplace("HOME", "/user");
  REQUIRE_OK(vfs::CreateDirectories(files, "/user/.aws"));
  REQUIRE_OK(vfs::ReplaceFile(
      files, "/user/.aws/credentials",
      "[default]\r\naws_access_key_id = id\r\naws_secret_access_key=hidden=\r\n"
      "[own]\n# a = b\naws_access_key_id=id2\naws_secret_access_key=s\naws_session_token=t"));
  REQUIRE_OK(vfs::ReplaceFile(
      files, "/user/.aws/config",
      "[profile own]\ns3 =\n  addressing_style = virtual\nregion = far\nservices = x\n"
      "[services x]\ns3 =\n  endpoint_url = http://localhost:1\nsts =\n  endpoint_url = no"));
  return LoadS3Settings(
      address, [&](const char* name) { return variables[name]; }, files);
}

TEST_CASE("the URL of a bucket follows its name, the region and the endpoint", "[s3]") {
  CHECK(SettingsFor("s3://b")->bucket_url == "https://b.s3.us-east-1.amazonaws.com");
  CHECK(SettingsFor("s3://a.b", {{"AWS_DEFAULT_REGION", "cn-north-1"}})->bucket_url ==
        "https://s3.cn-north-1.amazonaws.com.cn/a.b");
  CHECK(SettingsFor("s3://b", {{"AWS_ENDPOINT_URL", "http://[::1]:9/"}})->bucket_url ==
        "http://[::1]:9/b");
  CHECK(SettingsFor("s3://b", {{"AWS_PROFILE", "own"}})->bucket_url == "http://b.localhost:1");
  CHECK(SettingsFor("s3://b/")->prefix.empty());
  CHECK(SettingsFor("s3://b//x y/z/")->prefix == "x y/z/");
}

TEST_CASE("variables come before files, and credentials are never mixed", "[s3]") {
  CHECK(SettingsFor("s3://b")->credentials.secret == "hidden=");
  CHECK(SettingsFor("s3://b", {{"AWS_PROFILE", "own"}})->credentials.session_token == "t");
  const auto settings = SettingsFor(
      "s3://b",
      {{"AWS_PROFILE", "own"}, {"AWS_ACCESS_KEY_ID", "a"}, {"AWS_SECRET_ACCESS_KEY", "b\n"}});
  CHECK(settings->region == "far");
  CHECK(settings->credentials.secret == "b");
  CHECK(settings->credentials.session_token.empty());
}

TEST_CASE("a wrong setting is named, but not repeated if it may be a secret", "[s3]") {
  const std::map<std::string, std::string> wrong = {
      {"AWS_SECRET_ACCESS_KEY", "hidden"},
      {"AWS_ENDPOINT_URL", "http://id:hidden@localhost"},
      {"AWS_REGION", "a/b"},
      {"AWS_PROFILE", "none"},
      {"AWS_MAX_ATTEMPTS", "0"},
      {"AWS_S3_ADDRESSING_STYLE", "host"},
      {"AWS_SHARED_CREDENTIALS_FILE", "/none"}};
  for (const auto& variable : wrong) {
    CHECK_THAT(SettingsFor("s3://b", {variable}).status().ToString(),
               Catch::Contains(variable.first) && !Catch::Contains("hidden"));
  }
  for (const char* address : {"s3://", "s3://id:hidden@b", "s3://b/../c", "s3://b/p?key=hidden"}) {
    CHECK_THAT(SettingsFor(address).status().ToString(),
               Catch::Contains("INVALID_ARGUMENT") && !Catch::Contains("hidden"));
  }
}

}  // namespace
}  // namespace nokv::backup
