#include "ops/backup/s3/s3_replies.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <initializer_list>
#include <pugixml.hpp>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kQuotedBytesMax = 300;
constexpr std::string_view kEndpointHint =
    "check that AWS_ENDPOINT_URL names the S3 port of the server";

// A server may repeat the request in its message.
std::string SafeToShow(std::string text, const S3Credentials& credentials) {
  absl::StrReplaceAll({{credentials.secret, "(secret)"}, {credentials.session_token, "(token)"}},
                      &text);
  text.resize(std::min(text.size(), kQuotedBytesMax));
  std::replace_if(
      text.begin(), text.end(), [](unsigned char byte) { return !absl::ascii_isprint(byte); }, ' ');
  return text;
}

bool IsOneOf(std::string_view code, std::initializer_list<std::string_view> codes) {
  return std::find(codes.begin(), codes.end(), code) != codes.end();
}

absl::Status StatusOfRefusal(int status, std::string_view code, const std::string& said,
                             const S3Settings& settings) {
  const std::string& origin = settings.credentials.origin;
  if (code == "NoSuchBucket" || code == "InvalidBucketName") {
    return InternalError("there is no such bucket at {}\ncorrect its name, or create it first",
                         settings.bucket_url);
  }
  if (code == "RequestTimeTooSkewed") {
    return InternalError("the clocks of this machine and of the server differ ({})\nset the clock",
                         said);
  }
  if (IsOneOf(code, {"ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"})) {
    return PermissionDeniedError(
        "the session token is wrong or has expired ({})\nrenew it together with {}", said, origin);
  }
  if (code == "InvalidAccessKeyId") {
    return PermissionDeniedError("wrong credentials: {} doesn't know the access key ({})\ncheck {}",
                                 settings.bucket_url, said, origin);
  }
  if (code == "SignatureDoesNotMatch") {
    return PermissionDeniedError("wrong credentials: the secret key doesn't match ({})\ncheck {}",
                                 said, origin);
  }
  if (status == 401 || status == 403) {
    return PermissionDeniedError(
        "access is denied ({})\ncheck the bucket's name, and {}; reading needs s3:ListBucket and "
        "s3:GetObject, and writing also s3:PutObject and s3:DeleteObject",
        said, origin);
  }
  return InternalError("{} refuses the request ({})\n{}", settings.bucket_url, said,
                       code.empty() ? kEndpointHint : "check the settings of the bucket");
}

}  // namespace

absl::StatusOr<ListingPage> ParseListingPage(const S3Reply& reply) {
  pugi::xml_document document;
  const bool is_xml = document.load_buffer(reply.body.data(), reply.body.size());
  const pugi::xml_node root = document.child("ListBucketResult");
  const std::string_view is_truncated = root.child_value("IsTruncated");
  if (!is_xml || !IsOneOf(is_truncated, {"true", "false"})) {
    return InternalError("the reply is not a listing of a bucket\n{}", kEndpointHint);
  }
  ListingPage page{.has_more = is_truncated == "true",
                   .continuation_token = root.child_value("NextContinuationToken")};
  for (const pugi::xml_node entry : root.children("Contents")) {
    ObjectInfo object{.name = entry.child_value("Key")};
    absl::Time changed;
    if (object.name.empty() || !absl::SimpleAtoi(entry.child_value("Size"), &object.size_bytes) ||
        !absl::ParseTime(absl::RFC3339_full, entry.child_value("LastModified"), &changed,
                         nullptr) ||
        (!page.objects.empty() && object.name <= page.objects.back().name)) {
      return InternalError(
          "entry {} of the listing is malformed or out of order\n"
          "use a server that lists objects in the order of their names",
          page.objects.size() + 1);
    }
    object.age = reply.date - changed;
    page.objects.push_back(std::move(object));
  }
  return page;
}

bool IsSuccess(const S3Reply& reply) {
  if (reply.status != 200 && reply.status != 204) return false;
  // The server may send spaces to keep the connection open, and a byte order mark.
  const size_t start = reply.body.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
  if (start == std::string::npos) return true;
  if (reply.answers_write) return false;      // A write that succeeds has nothing to say.
  if (reply.body[start] != '<') return true;  // No object of a backup begins like XML.
  pugi::xml_document document;
  document.load_buffer(reply.body.data(), reply.body.size());
  return document.child("Error").empty();
}

absl::Status StatusOfReply(const S3Reply& reply, const S3Settings& settings) {
  if (IsSuccess(reply)) return absl::OkStatus();
  pugi::xml_document document;
  document.load_buffer(reply.body.data(), reply.body.size());
  const pugi::xml_node error = document.child("Error");
  const std::string_view code = error.child_value("Code");
  const std::string message = error.child_value("Message");
  std::string said = fmt::format("HTTP {}", reply.status);
  if (!code.empty())
    said += SafeToShow(fmt::format(" {}: {}", code, message), settings.credentials);

  if (reply.status == 404 && code == "NoSuchKey") return NotFoundError("no such object");
  if (reply.status == 412) return AlreadyExistsError("exists already");
  if (reply.status / 100 == 2 || (reply.status >= 500 && reply.status != 501) ||
      reply.status == 408 || reply.status == 429 ||
      IsOneOf(code, {"RequestTimeout", "BadDigest", "IncompleteBody", "OperationAborted",
                     "ConditionalRequestConflict"})) {
    return UnavailableError("{}", said);
  }
  const std::string region =
      SafeToShow(reply.bucket_region.empty() ? error.child_value("Region") : reply.bucket_region,
                 settings.credentials);
  const bool names_other = !region.empty() && region != settings.region;
  if (reply.status <= 400 &&
      (names_other || code == "PermanentRedirect" || absl::StrContains(message, "region"))) {
    return InternalError("the bucket is not in the region {} ({})\nset AWS_REGION to {}",
                         settings.region, said, names_other ? region : "its region");
  }
  return StatusOfRefusal(reply.status, code, said, settings);
}

}  // namespace nokv::backup
