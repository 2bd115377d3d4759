// Reads the replies of S3: listings and errors.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "ops/backup/objects/object_store.h"
#include "ops/backup/s3/s3_settings.h"

#include <absl/time/time.h>

#include <string>
#include <vector>

namespace nokv::backup {

struct S3Reply {
  int status = 0;
  std::string body = {};
  std::string bucket_region = {};  // From the header x-amz-bucket-region.
  absl::Time date = {};            // The server's time.
  bool answers_write = false;      // The request was a PUT or a DELETE.
};

struct ListingPage {
  std::vector<ObjectInfo> objects = {};  // With their whole keys, which ascend.
  bool has_more = false;
  std::string continuation_token = {};
};

absl::StatusOr<ListingPage> ParseListingPage(const S3Reply& reply);

// S3 can send an error with status 200, so this also looks at the body.
bool IsSuccess(const S3Reply& reply);

// Unavailable if another attempt may work. NotFound only for an absent object, AlreadyExists for a
// failed condition, and PermissionDenied for the credentials. The message contains no secret.
absl::Status StatusOfReply(const S3Reply& reply, const S3Settings& settings);

}  // namespace nokv::backup
