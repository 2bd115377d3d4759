#include "ops/backup/s3/s3_http.h"

#include "engine/base/check.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <memory>
#include <openssl/evp.h>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr uint64_t kErrorReplyBytesMax = 1 << 20;
constexpr long kCurlBufferBytes = 256 << 10;

// The state of one request, for libcurl's callbacks.
struct Transfer {
  const S3Request& request;
  Clock& clock;
  S3Reply reply = {.date = absl::FromUnixMillis(static_cast<int64_t>(clock.WallMillis()))};
  curl_off_t moved_bytes = 0;
  uint64_t moved_nanos = clock.MonotonicNanos();

  static size_t OnBody(char* bytes, size_t, size_t size, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    transfer.reply.body.append(bytes, size);
    const uint64_t size_max = std::max(transfer.request.reply_bytes_max, kErrorReplyBytesMax);
    return transfer.reply.body.size() <= size_max ? size : 0;
  }

  static size_t OnHeader(char* bytes, size_t, size_t size, void* self) {
    S3Reply& reply = static_cast<Transfer*>(self)->reply;
    const absl::string_view line(bytes, size);
    const std::string value(absl::StripAsciiWhitespace(line.substr(line.find(':') + 1)));
    if (absl::StartsWithIgnoreCase(line, "x-amz-bucket-region:")) reply.bucket_region = value;
    if (absl::StartsWithIgnoreCase(line, "date:")) {
      const time_t seconds = curl_getdate(value.c_str(), nullptr);
      if (seconds > 0) reply.date = absl::FromTimeT(seconds);
    }
    return size;
  }

  static int OnProgress(void* self, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    const uint64_t now = transfer.clock.MonotonicNanos();
    if (std::exchange(transfer.moved_bytes, received + sent) != received + sent) {
      transfer.moved_nanos = now;
    }
    return absl::Nanoseconds(now - transfer.moved_nanos) > transfer.request.stall_max ? 1 : 0;
  }
};

using HeaderList = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

// The signature covers the body through Content-MD5, which more servers check than a SHA-256.
absl::StatusOr<HeaderList> HeadersOf(const S3Request& request, const S3Credentials& credentials) {
  std::vector<std::string> lines = {"x-amz-content-sha256: UNSIGNED-PAYLOAD"};
  if (request.body.has_value()) {
    std::string md5(16, '\0');
    if (EVP_Digest(request.body->data(), request.body->size(),
                   reinterpret_cast<unsigned char*>(md5.data()), nullptr, EVP_md5(),
                   nullptr) != 1) {
      return InternalError("OpenSSL offers no MD5, which S3 needs\ncheck its configuration");
    }
    lines.push_back("content-md5: " + absl::Base64Escape(md5));
    lines.emplace_back("content-type: application/octet-stream");
  }
  if (request.only_if_absent) lines.emplace_back("if-none-match: *");
  if (!credentials.session_token.empty()) {
    lines.push_back("x-amz-security-token: " + credentials.session_token);
  }
  curl_slist* list = nullptr;
  for (const std::string& line : lines) {
    list = curl_slist_append(list, line.c_str());
    NOKV_CHECK(list != nullptr);
  }
  return HeaderList(list, curl_slist_free_all);
}

void SetRequest(CURL* curl, const S3Request& request, const S3Settings& settings) {
  curl_easy_setopt(curl, CURLOPT_URL, (settings.bucket_url + request.target).c_str());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method);
  curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, fmt::format("aws:amz:{}:s3", settings.region).c_str());
  curl_easy_setopt(curl, CURLOPT_USERNAME, settings.credentials.access_key_id.c_str());
  curl_easy_setopt(curl, CURLOPT_PASSWORD, settings.credentials.secret.c_str());
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "nokv");
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, kCurlBufferBytes);
  if (!settings.ca_file.empty()) curl_easy_setopt(curl, CURLOPT_CAINFO, settings.ca_file.c_str());
  if (!request.body.has_value()) return;
  // With a null pointer, libcurl would read the body from standard input.
  curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body->empty() ? "" : request.body->data());
  curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(request.body->size()));
  // Waiting for "100 Continue" costs a round trip. Removing the header breaks the signature.
  curl_easy_setopt(curl, CURLOPT_EXPECT_100_TIMEOUT_MS, 0L);
}

}  // namespace

std::string PercentEncoded(std::string_view text, std::string_view kept) {
  const std::string marks = std::string("-._~").append(kept);
  std::string encoded;
  for (const char letter : text) {
    const auto byte = static_cast<unsigned char>(letter);
    if (absl::ascii_isalnum(byte) || marks.find(letter) != std::string::npos) {
      encoded += letter;
    } else {
      encoded += fmt::format("%{:02X}", byte);
    }
  }
  return encoded;
}

S3Connection::S3Connection(Clock& clock) : clock_(clock) {
  static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
  curl_ = curl_easy_init();
  NOKV_CHECK(kStarted == CURLE_OK && curl_ != nullptr);
}

S3Connection::~S3Connection() { curl_easy_cleanup(curl_); }

absl::StatusOr<S3Reply> S3Connection::Send(const S3Request& request, const S3Settings& settings) {
  ASSIGN_OR_RETURN(const HeaderList headers, HeadersOf(request, settings.credentials));
  Transfer transfer{request, clock_};
  std::array<char, CURL_ERROR_SIZE> error = {};
  SetRequest(curl_, request, settings);
  curl_easy_setopt(curl_, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl_, CURLOPT_ERRORBUFFER, error.data());
  curl_easy_setopt(curl_, CURLOPT_WRITEFUNCTION, Transfer::OnBody);
  curl_easy_setopt(curl_, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(curl_, CURLOPT_HEADERFUNCTION, Transfer::OnHeader);
  curl_easy_setopt(curl_, CURLOPT_HEADERDATA, &transfer);
  curl_easy_setopt(curl_, CURLOPT_XFERINFOFUNCTION, Transfer::OnProgress);
  curl_easy_setopt(curl_, CURLOPT_XFERINFODATA, &transfer);
  curl_easy_setopt(curl_, CURLOPT_NOPROGRESS, 0L);
  const CURLcode result = curl_easy_perform(curl_);
  long status = 0;
  curl_easy_getinfo(curl_, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_reset(curl_);  // Keeps the connection.

  transfer.reply.status = static_cast<int>(status);
  transfer.reply.answers_write = std::string_view(request.method) != "GET";
  if (transfer.reply.body.size() > request.reply_bytes_max && IsSuccess(transfer.reply)) {
    return DataLossError("was changed: it has more than {} bytes", request.reply_bytes_max);
  }
  const char* const cause = error[0] != '\0' ? error.data() : curl_easy_strerror(result);
  switch (result) {
    case CURLE_OK:
      return std::move(transfer.reply);
    case CURLE_ABORTED_BY_CALLBACK:
      return absl::DeadlineExceededError("no answer for " +
                                         absl::FormatDuration(request.stall_max));
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return InternalError(
          "can't verify the certificate of {}: {}\n"
          "name the file of its CA with AWS_CA_BUNDLE",
          settings.bucket_url, cause);
    default:
      return UnavailableError("{}", cause);
  }
}

}  // namespace nokv::backup
