#include "ops/dashboard/site/site.h"

#include "ops/dashboard/site/assets.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::site {
namespace {

using Catch::Contains;
using Json = nlohmann::ordered_json;

daemon::HttpResponse Get(const std::string& target, const std::string& headers = "") {
  const Api window = [](const Query& query) -> absl::StatusOr<Json> {
    ASSIGN_OR_RETURN(const int minutes, MinutesOf(query));
    return Json{{"minutes", minutes}};
  };
  const Site site("cluster.html",
                  {{"echo", [](const Query& query) { return Json(query); }},
                   {"window", window},
                   {"down", [](const Query&) { return UnavailableError("no leader"); }}});
  std::string text = "GET " + target + " HTTP/1.1\r\n" + headers + "\r\n";
  const auto request = daemon::TakeRequest(text);
  REQUIRE(request.ok());
  return site.Answer(request->value_or(daemon::HttpRequest()));
}

TEST_CASE("the page and its chart library come from the program", "[site]") {
  const daemon::HttpResponse page = Get("/");
  CHECK(page.status == 200);
  CHECK(page.type == "text/html; charset=utf-8");
  CHECK_THAT(page.body, Contains("</html>"));
  CHECK_THAT(page.headers, Contains("Content-Security-Policy: default-src 'self'"));
  CHECK_THAT(Get("/assets/chart.min.js").body, Contains("Chart"));
}

TEST_CASE("only the files of the page are served", "[site]") {
  for (const char* name : {"", "../CMakeLists.txt", "package.json", "README.md"}) {
    CHECK(Get(std::string("/assets/") + name).status == 404);
  }
}

TEST_CASE("a browser that has a file doesn't get it again", "[site]") {
  const Asset& asset = Assets().front();
  const std::string path = "/assets/" + std::string(asset.name);
  const daemon::HttpResponse known =
      Get(path, "If-None-Match: \"" + std::string(asset.tag) + "\"\r\n");
  CHECK(known.status == 304);
  CHECK_THAT(daemon::ToText({.method = "GET", .path = path}, known), Catch::EndsWith("\r\n\r\n"));
  CHECK(Get(path, "If-None-Match: \"older\"\r\n").body == asset.content);
}

TEST_CASE("parameters are decoded, and the reply is valid JSON whatever they are", "[site]") {
  CHECK(Get("/api/v1/echo?a=1&b=%3c%22&a=2&c&d=%&e=%4").body ==
        R"({"a":"2","b":"<\"","c":"","d":"%","e":"%4"})"
        "\n");
  CHECK(Json::accept(Get("/api/v1/echo?a=%ff%00").body));
}

TEST_CASE("errors of the API name their cause", "[site]") {
  CHECK(Get("/api/v1/window").body == "{\"minutes\":60}\n");
  CHECK(Get("/api/v1/window?minutes=5").body == "{\"minutes\":5}\n");
  for (const char* minutes : {"", "0", "61", "5m", "-1", "99999999999999999999"}) {
    const daemon::HttpResponse reply = Get(std::string("/api/v1/window?minutes=") + minutes);
    CHECK(reply.status == 400);
    CHECK_THAT(reply.body, Contains("give a number from 1 to 60"));
  }
  CHECK(Get("/api/v1/down").status == 503);
  CHECK(Get("/api/v2/echo").status == 404);
  CHECK_THAT(Get("/api/").body, Contains("/api/v1/down, /api/v1/echo, /api/v1/window"));
}

}  // namespace
}  // namespace nokv::site
