// A small HTTP server for monitoring a daemon. It serves /metrics, /debug/vars, /healthz,
// /readyz and a page for browsers, with or without TLS. README.md has the rules for callers.
//
// Thread-safety: safe. The server calls the functions of AdminPages on its own threads. After its
// destructor has returned, it makes no more calls.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/caller.h"
#include "lib/net/http/http.h"

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::users {
struct Guard;
}

namespace nokv::daemon {

struct PathRule {
  std::string_view path;    // A last "*" stands for any text.
  users::Access access;     // kAnybody also admits plain text where TLS is required, for probes.
  bool is_of_site = false;  // AdminPages::site answers it.
};

// A page is served only if it is listed here. The reply to another path has this list.
inline constexpr std::array<PathRule, 7> kPathRules = {
    {{"/", users::Access::kAdministrators, true},
     {"/assets/*", users::Access::kAdministrators, true},
     {"/api/*", users::Access::kAdministrators, true},
     {"/metrics", users::Access::kUsers},
     {"/debug/vars", users::Access::kUsers},
     {"/healthz", users::Access::kAnybody},
     {"/readyz", users::Access::kAnybody}}};

// Only `variables` and `site` may show keys, also as the boundaries of regions.
struct AdminPages {
  std::function<std::string()> metrics;       // The metrics in Prometheus's text format.
  std::function<std::string()> variables;     // Returns JSON for /debug/vars.
  std::function<absl::Status()> readiness;    // If not OK, /readyz replies 503 with the message.
  std::function<std::string()> details = {};  // Returns more lines for /readyz. Optional.
  // Replaces `variables` for callers that are not administrators. If it is null, they are refused.
  std::function<std::string()> variables_without_keys = {};
  // Answers for the page, its files and its API. If it is null, the daemon has no page.
  std::function<HttpResponse(const HttpRequest&)> site = {};
};

class AdminServer {
 public:
  virtual ~AdminServer() = default;

  // Starts the server. Port 0 selects a free port. Returns AlreadyExists if the address is in use.
  // `guard` must outlive the server. If it is null, there is no TLS, and everybody sees all pages.
  static absl::StatusOr<std::unique_ptr<AdminServer>> Start(const std::string& host, uint16_t port,
                                                            AdminPages pages,
                                                            const users::Guard* guard = nullptr);

  virtual uint16_t port() const = 0;
};

}  // namespace nokv::daemon
