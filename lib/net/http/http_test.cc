#include "lib/net/http/http.h"

#include <catch2/catch.hpp>

namespace nokv::daemon::http_test {
namespace {

TEST_CASE("a request is taken when all of it has come", "[daemon]") {
  std::string input;
  const std::string text = "GET /metrics?a=1 HTTP/1.1\r\nHost: a\r\n\r\n";
  for (const char c : text) {
    REQUIRE_FALSE(TakeRequest(input)->has_value());
    input += c;
  }
  input += "HEAD / HTTP/1.1\r\nConnection: Close\r\n\r\n";
  const HttpRequest first = **TakeRequest(input);
  CHECK(first.method == "GET");
  CHECK(first.path == "/metrics");
  CHECK(first.keeps_open);
  const HttpRequest second = **TakeRequest(input);
  CHECK(second.method == "HEAD");
  CHECK(second.path == "/");
  CHECK_FALSE(second.keeps_open);
  CHECK(input.empty());
}

TEST_CASE("a connection ends after a body and with HTTP/1.0", "[daemon]") {
  for (const char* text :
       {"POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc",
        "POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n", "GET / HTTP/1.0\r\n\r\n"}) {
    CAPTURE(text);
    std::string input = text;
    CHECK_FALSE((*TakeRequest(input))->keeps_open);
  }
  std::string empty = "GET / HTTP/1.1\r\nContent-Length: 0\r\n\r\n";
  CHECK((*TakeRequest(empty))->keeps_open);
}

TEST_CASE("what is no request is refused", "[daemon]") {
  for (const char* text :
       {"\r\n\r\n", "GET\r\n\r\n", "GET /\r\n\r\n", "GET  HTTP/1.1\r\n\r\n", "GET / SIP/2\r\n\r\n",
        " \r\n\r\n", "GET x HTTP/1.1\r\n\r\n", "\x16\x03\x01\r\n\r\n"}) {
    CAPTURE(text);
    std::string input = text;
    CHECK(absl::IsInvalidArgument(TakeRequest(input).status()));
  }
  std::string endless(kRequestBytesMax + 1, 'a');
  CHECK(absl::IsInvalidArgument(TakeRequest(endless).status()));
}

TEST_CASE("a request has its credentials, and a refusal asks for them", "[daemon]") {
  std::string input =
      "GET / HTTP/1.1\r\nAUTHORIZATION:  Basic YTpC \r\n\r\nGET / HTTP/1.1\r\nA: b\r\n\r\n";
  CHECK((*TakeRequest(input))->authorization == "Basic YTpC");
  CHECK((*TakeRequest(input))->authorization.empty());
  const std::string text = ToText({.method = "GET", .path = "/"}, {.status = 401, .body = "no\n"});
  CHECK_THAT(text, Catch::Contains("\r\nWWW-Authenticate: Basic realm="));
  CHECK(ParseResponse(text)->status == 401);
  CHECK(ParseResponse(text)->body == "no\n");
  for (const char* none : {"", "HTTP/1.\r\n\r\n", "HTTP/1.1 x\r\n\r\n", "-ERR\r\n\r\n"}) {
    CHECK_FALSE(ParseResponse(none));
  }
}

TEST_CASE("the response to HEAD has no body", "[daemon]") {
  const HttpResponse response{.status = 200, .body = "ok\n"};
  CHECK(ToText({.method = "GET", .path = "/"}, response) ==
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n\r\nok\n");
  CHECK(ToText({.method = "HEAD", .path = "/", .keeps_open = false}, response) ==
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n"
        "Connection: close\r\n\r\n");
}

}  // namespace
}  // namespace nokv::daemon::http_test
