#include "cmd/nokv/expvar.h"

#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "lib/auth/authn/passwords.h"
#include "lib/net/http/http_client.h"
#include "lib/net/socket/resolver.h"
#include "lib/net/tls/certificates.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::cli {
namespace {

constexpr size_t kReasonBytesMax = 300;

absl::StatusOr<daemon::PageRequest> PageRequestOf(const HttpAddress& address,
                                                  const CredentialFlags& flags) {
  net::Credentials credentials;
  if (address.scheme != "http") {
    ASSIGN_OR_RETURN(credentials, CredentialsOf(flags, ""));
  }
  if (address.scheme == "https" && credentials.certificates == nullptr) {
    ASSIGN_OR_RETURN(credentials.certificates,
                     tls::Certificates::Load({}, vfs::PosixFileSystem(), SystemClock()));
  }
  daemon::PageRequest request{.server = {.host = address.host}, .path = address.path};
  if (credentials.certificates != nullptr) request.tls = credentials.certificates->Current();
  std::optional<uint16_t> port = request.tls == nullptr ? 80 : 443;
  if (!address.port.empty()) port = net::LookUpPort(address.port);
  if (!port) return InvalidArgumentError("--expvar: {} is not a port", Escape(address.port));
  request.server.port = *port;
  if (!credentials.user.empty()) {
    request.authorization = users::ToAuthorization({credentials.user, credentials.password});
  }
  return request;
}

std::string UrlOf(const daemon::PageRequest& request) {
  return fmt::format("{}://{}{}", request.tls == nullptr ? "http" : "https", ToText(request.server),
                     request.path);
}

absl::StatusOr<std::string> FetchBody(const daemon::PageRequest& request) {
  absl::StatusOr<daemon::HttpResponse> page = daemon::FetchPage(request);
  if (!page.ok()) {
    const std::string_view hint =
        absl::IsUnavailable(page.status())
            ? "\ncheck that the process is running, and that this is its --metrics-addr"
            : "";
    return absl::Status(page.status().code(), fmt::format("{}: {}{}", UrlOf(request),
                                                          StdView(page.status().message()), hint));
  }
  if (page->status == 200) return std::move(page->body);
  std::string text = fmt::format("{} answers with HTTP status {}", UrlOf(request), page->status);
  const std::string reason = page->body.substr(0, std::min(page->body.find('\n'), kReasonBytesMax));
  if (!reason.empty()) text += ": " + Escape(reason);
  const bool is_refused = page->status == 401 || page->status == 403;
  return is_refused ? absl::UnauthenticatedError(text) : absl::UnavailableError(text);
}

}  // namespace

absl::StatusOr<HttpAddress> ParseExpvarUrl(const std::string& url) {
  HttpAddress address;
  std::string_view rest = url;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!url.starts_with(scheme)) continue;
    address.scheme = scheme.substr(0, scheme.find(':'));
    rest.remove_prefix(scheme.size());
  }
  const size_t slash = std::min(rest.find('/'), rest.size());
  const net::AddressParts parts = net::SplitAddress(rest.substr(0, slash));
  if (rest.find('@') != std::string_view::npos) {  // The error must not repeat the password.
    return InvalidArgumentError("--expvar takes no user or password\nadd --user NAME instead");
  }
  if (parts.host.empty() || rest.find("://") != std::string_view::npos ||
      rest.find_first_of(" \r\n") != std::string_view::npos) {
    return InvalidArgumentError("--expvar {} is not an address such as http://127.0.0.1:9100",
                                Escape(url));
  }
  address.host = parts.host;
  address.port = parts.port.value_or("");
  address.path = rest.size() - slash <= 1 ? "/debug/vars" : rest.substr(slash);
  return address;
}

absl::StatusOr<nlohmann::ordered_json> FetchVariables(const std::string& url,
                                                      const CredentialFlags& flags) {
  ASSIGN_OR_RETURN(const HttpAddress address, ParseExpvarUrl(url));
  ASSIGN_OR_RETURN(const daemon::PageRequest request, PageRequestOf(address, flags));
  ASSIGN_OR_RETURN(const std::string body, FetchBody(request));
  auto vars = nlohmann::ordered_json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!vars.is_object() || !vars.contains(kStatsVariable) || !vars[kStatsVariable].is_object()) {
    return UnavailableError(
        "{}: there is no \"{}\" in the answer, so this is probably not a NoKV process",
        UrlOf(request), kStatsVariable);
  }
  return vars;
}

}  // namespace nokv::cli
