#include "ops/dashboard/site/site.h"

#include "ops/dashboard/site/assets.h"
#include "ops/text/text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>

namespace nokv::site {
namespace {

using daemon::HttpRequest;
using daemon::HttpResponse;
using Json = nlohmann::ordered_json;

constexpr std::string_view kAssetsPath = "/assets/";
constexpr std::string_view kApiPath = "/api/v1/";
constexpr int kMinutesMax = 60;

// The browser then loads nothing from other servers, and runs no script that a key has put into
// the dashboard.
constexpr std::string_view kSafetyHeaders =
    "Content-Security-Policy: default-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n";

std::string_view TypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/javascript; charset=utf-8";
}

// A browser asks again at each visit, so that it never mixes the files of two versions.
HttpResponse FileReply(std::string_view name, const HttpRequest& request) {
  for (const Asset& asset : Assets()) {
    if (asset.name != name) continue;
    const std::string tag = fmt::format("\"{}\"", asset.tag);
    return {.status = request.known_tag == tag ? 304 : 200,
            .type = std::string(TypeOf(name)),
            .body = std::string(asset.content),
            .headers = fmt::format("Cache-Control: private, no-cache\r\nETag: {}\r\n", tag)};
  }
  return {.status = 404, .body = "the dashboard has no such file\n"};
}

HttpResponse JsonReply(int status, const Json& json) {
  return {.status = status,
          .type = "application/json",
          .body = json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace) + "\n",
          .headers = "Cache-Control: no-store\r\n"};
}

// Replaces each %HH with its byte. Any other percent sign stands for itself.
std::string Decode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    const std::string byte = text[0] == '%' ? cli::FromHex(text.substr(1, 2)).value_or("") : "";
    decoded += byte.empty() ? text[0] : byte[0];
    text.remove_prefix(byte.empty() ? 1 : 3);
  }
  return decoded;
}

Query ParseQuery(std::string_view text) {
  Query query;
  while (!text.empty()) {
    const std::string_view pair = text.substr(0, text.find('&'));
    const size_t name_size = std::min(pair.find('='), pair.size());
    query[Decode(pair.substr(0, name_size))] =
        Decode(pair.substr(std::min(name_size + 1, pair.size())));
    text.remove_prefix(std::min(pair.size() + 1, text.size()));
  }
  return query;
}

}  // namespace

HttpResponse Site::Answer(const HttpRequest& request) const {
  const std::string_view path = request.path;
  HttpResponse response = path == "/" ? FileReply(index_, request)
                          : path.starts_with(kAssetsPath)
                              ? FileReply(path.substr(kAssetsPath.size()), request)
                              : Call(request);
  response.headers += kSafetyHeaders;
  return response;
}

HttpResponse Site::Call(const HttpRequest& request) const {
  std::string paths;
  for (const auto& [name, api] : apis_) {
    const std::string path = fmt::format("{}{}", kApiPath, name);
    paths += (paths.empty() ? "" : ", ") + path;
    if (path != request.path) continue;
    const absl::StatusOr<Json> json = api(ParseQuery(request.query));
    if (json.ok()) return JsonReply(200, *json);
    return JsonReply(absl::IsInvalidArgument(json.status()) ? 400 : 503,
                     {{"error", StdView(json.status().message())}});
  }
  return JsonReply(404, {{"error", "unknown path; this API has " + paths}});
}

absl::StatusOr<int> MinutesOf(const Query& query) {
  const auto found = query.find("minutes");
  if (found == query.end()) return kMinutesMax;
  const std::string& text = found->second;
  int minutes = 0;
  const char* const end = text.data() + text.size();
  const bool is_number = std::from_chars(text.data(), end, minutes).ptr == end;
  if (is_number && minutes >= 1 && minutes <= kMinutesMax) return minutes;
  return InvalidArgumentError("minutes is \"{}\"; give a number from 1 to {}", cli::Escape(text),
                              kMinutesMax);
}

}  // namespace nokv::site
