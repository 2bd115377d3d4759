// One connection to S3. libcurl sends and signs the requests.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "ops/backup/s3/s3_replies.h"
#include "ops/backup/s3/s3_settings.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backup {

// Encodes all bytes but letters, digits, "-._~" and `kept`.
std::string PercentEncoded(std::string_view text, std::string_view kept = "");

struct S3Request {
  const char* method = "GET";
  // Follows the bucket's URL. libcurl before 8.3 signs it as it is. So it must be encoded, and its
  // query must be sorted.
  std::string target = {};
  std::optional<std::string_view> body = {};
  bool only_if_absent = false;
  uint64_t reply_bytes_max = 16 << 20;
  absl::Duration stall_max = {};  // The request fails if no byte moves for so long.
};

class S3Connection {
 public:
  explicit S3Connection(Clock& clock);
  ~S3Connection();

  S3Connection(const S3Connection&) = delete;
  S3Connection& operator=(const S3Connection&) = delete;

  // Makes one attempt. Unavailable if there is no whole reply, DeadlineExceeded after a stall, and
  // DataLoss if the reply is too large.
  absl::StatusOr<S3Reply> Send(const S3Request& request, const S3Settings& settings);

 private:
  Clock& clock_;
  void* curl_;
};

}  // namespace nokv::backup
