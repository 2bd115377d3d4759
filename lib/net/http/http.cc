#include "lib/net/http/http.h"

#include <absl/strings/ascii.h>

#include <charconv>
#include <string_view>

namespace nokv::daemon {
namespace {

constexpr std::string_view kHeadEnd = "\r\n\r\n";

std::string_view ReasonOf(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 304:
      return "Not Modified";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    default:
      return "Service Unavailable";
  }
}

// `headers` must be in lower case. Each header line begins with a line break.
bool Has(std::string_view headers, std::string_view header) {
  return headers.find(header) != std::string_view::npos;
}

// `head` has the header lines, and `lower_head` the same in lower case. `name` is like "\r\nhost:".
std::string HeaderValue(std::string_view head, std::string_view lower_head, std::string_view name) {
  const size_t at = lower_head.find(name);
  if (at == std::string_view::npos) return "";
  const size_t start = at + name.size();
  std::string value(head.substr(start, head.find("\r\n", start) - start));
  absl::StripAsciiWhitespace(&value);
  return value;
}

}  // namespace

absl::StatusOr<std::optional<HttpRequest>> TakeRequest(std::string& input) {
  const size_t end = input.find(kHeadEnd);
  if (end == std::string::npos) {
    if (input.size() <= kRequestBytesMax) return std::nullopt;
    return InvalidArgumentError("the request is longer than {} bytes", kRequestBytesMax);
  }
  const size_t line_end = input.find("\r\n");
  const std::string_view line = std::string_view(input).substr(0, line_end);
  const size_t method_end = line.find(' ');
  const size_t target_end = line.rfind(' ');
  const std::string_view version =
      target_end == std::string_view::npos ? "" : line.substr(target_end + 1);
  if (method_end == target_end || !version.starts_with("HTTP/1.") || line[method_end + 1] != '/') {
    return InvalidArgumentError("this is not an HTTP/1.1 request");
  }
  const std::string_view target = line.substr(method_end + 1, target_end - method_end - 1);
  const std::string_view head = std::string_view(input).substr(line_end, end - line_end);
  std::string headers(head);
  for (char& c : headers) c = absl::ascii_tolower(static_cast<unsigned char>(c));
  // Request bodies are not parsed, so a connection can't be reused after a request with a body.
  const bool has_body =
      Has(headers, "\r\ntransfer-encoding:") ||
      (Has(headers, "\r\ncontent-length:") && !Has(headers, "\r\ncontent-length: 0"));
  HttpRequest request{
      .method = std::string(line.substr(0, method_end)),
      .path = std::string(target.substr(0, target.find('?'))),
      .keeps_open = version != "HTTP/1.0" && !has_body && !Has(headers, "\r\nconnection: close")};
  request.authorization = HeaderValue(head, headers, "\r\nauthorization:");
  request.known_tag = HeaderValue(head, headers, "\r\nif-none-match:");
  if (request.path.size() < target.size()) request.query = target.substr(request.path.size() + 1);
  input.erase(0, end + kHeadEnd.size());
  return request;
}

std::string ToText(const HttpRequest& request, const HttpResponse& response) {
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n{}{}{}\r\n{}", response.status,
      ReasonOf(response.status), response.type, response.body.size(), response.headers,
      response.status == 401 ? "WWW-Authenticate: Basic realm=\"NoKV\", charset=\"UTF-8\"\r\n" : "",
      request.keeps_open ? "" : "Connection: close\r\n",
      request.method == "HEAD" || response.status == 304 ? std::string_view()
                                                         : std::string_view(response.body));
}

std::optional<HttpResponse> ParseResponse(std::string_view text) {
  constexpr size_t kStatusStart = std::string_view("HTTP/1.1 ").size();
  const size_t end = text.find(kHeadEnd);
  if (!text.starts_with("HTTP/1.") || end == std::string_view::npos || end < kStatusStart) {
    return std::nullopt;
  }
  HttpResponse response{.body = std::string(text.substr(end + kHeadEnd.size()))};
  const auto parsed =
      std::from_chars(text.data() + kStatusStart, text.data() + end, response.status);
  if (parsed.ec != std::errc()) return std::nullopt;
  return response;
}

}  // namespace nokv::daemon
