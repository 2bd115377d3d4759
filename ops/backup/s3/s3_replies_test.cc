#include "ops/backup/s3/s3_replies.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

TEST_CASE("a listing gives ages by the server's clock, and a cut one is refused", "[s3]") {
  const std::string body =
      "<?xml version=\"1.0\"?><ListBucketResult><IsTruncated>true</IsTruncated><Contents>"
      "<Key>a&amp;b</Key><LastModified>1970-01-01T00:01:00.000Z</LastModified><Size>7</Size>"
      "</Contents></ListBucketResult>";
  const ListingPage page = ParseListingPage({.body = body, .date = absl::FromTimeT(90)}).value();
  CHECK(page.has_more);
  CHECK(page.objects.at(0).name == "a&b");
  CHECK(page.objects.at(0).age == absl::Seconds(30));
  for (size_t size = 0; size < body.size(); ++size) {
    CHECK_FALSE(ParseListingPage({.body = body.substr(0, size)}).ok());
  }
}

TEST_CASE("only an absent object is NotFound, and errors name their cause", "[s3]") {
  const auto check = [](int status, std::string_view code, const std::string& cause) {
    const S3Reply reply{
        status, fmt::format("<Error><Code>{}</Code><Message>hidden</Message></Error>", code),
        "far"};
    CHECK_THAT(StatusOfReply(reply, {.region = status == 301 ? "near" : "far",
                                     .credentials = {.session_token = "hidden"}})
                   .ToString(),
               Catch::Contains(cause) && !Catch::Contains("hidden"));
  };
  check(404, "NoSuchKey", "NOT_FOUND");
  check(404, "NoSuchBucket", "INTERNAL: there is no such bucket");
  check(404, "", "AWS_ENDPOINT_URL");
  check(301, "PermanentRedirect", "set AWS_REGION to far");
  check(400, "ExpiredToken", "PERMISSION_DENIED: the session token");
  check(403, "RequestTimeTooSkewed", "clock");
  check(409, "ConditionalRequestConflict", "UNAVAILABLE");
  check(503, "SlowDown", "UNAVAILABLE");
  check(200, "InternalError", "UNAVAILABLE: HTTP 200 InternalError");
  check(200, "NoSuchKey", "UNAVAILABLE");
}

TEST_CASE("status 200 is no success if the body says otherwise", "[s3]") {
  for (const char* body : {" \n<?xml version=\"1.0\"?>\n<Error><Code>x</Code></Error>",
                           "\xEF\xBB\xBF<Error/>", "<Error><Code>Inter"}) {
    CHECK_FALSE(IsSuccess({.status = 200, .body = body}));
  }
  CHECK(IsSuccess({.status = 200, .body = "NoKVpart<Error/>"}));
  CHECK(IsSuccess({.status = 200, .body = "<ListBucketResult/>"}));
  CHECK(IsSuccess({.status = 200, .body = " \n", .answers_write = true}));
  CHECK_FALSE(IsSuccess({.status = 200, .body = "<html>Sign in</html>", .answers_write = true}));
}

}  // namespace
}  // namespace nokv::backup
