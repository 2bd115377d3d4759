// The part of HTTP/1.1 that monitoring needs: GET and HEAD requests without a body.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::daemon {

inline constexpr size_t kRequestBytesMax = 16 << 10;

struct HttpRequest {
  std::string method;
  std::string path;                // Without a query.
  bool keeps_open = true;          // The client may send another request on this connection.
  std::string authorization = {};  // The value of this header, which may have a password.
  std::string query = {};          // The text after "?", not decoded.
  std::string known_tag = {};      // The value of If-None-Match.
};

struct HttpResponse {
  int status = 200;
  std::string type = "text/plain";
  std::string body;
  std::string headers = {};  // More header lines. Each ends with CR LF.
};

// Removes the first request from `input` and returns it. Returns nullopt if the request isn't
// complete yet. Returns InvalidArgument if it is malformed or too long. Then the connection can't
// be used any more.
absl::StatusOr<std::optional<HttpRequest>> TakeRequest(std::string& input);

std::string ToText(const HttpRequest& request, const HttpResponse& response);

// Reads the status and the body from all bytes of a connection. Returns nullopt if they are no
// response.
std::optional<HttpResponse> ParseResponse(std::string_view text);

}  // namespace nokv::daemon
