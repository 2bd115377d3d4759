// The address of a bucket and its credentials, from the variables and files that AWS's tools use.
// Nothing here uses the network, and no error contains a secret.
//
// Thread-safety: values, and functions without state.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace nokv::backup {

inline constexpr std::string_view kS3Scheme = "s3://";

struct S3Credentials {
  std::string access_key_id = {};
  std::string secret = {};
  std::string session_token = {};
  std::string origin = {};  // Tells the user where they are from.
};

struct S3Settings {
  std::string bucket = {};
  std::string prefix = {};  // Empty, or ends with a slash.
  std::string region = {};
  std::string bucket_url = {};  // Without a slash at its end.
  std::string ca_file = {};     // Empty for the CAs of the system.
  int attempts_max = 10;
  S3Credentials credentials = {};
};

// Returns the value of an environment variable, or an empty string.
using Variables = std::function<std::string(const char* name)>;

// `address` is s3://BUCKET or s3://BUCKET/PREFIX.
absl::StatusOr<S3Settings> LoadS3Settings(std::string_view address, const Variables& variables,
                                          const vfs::FileSystem& files);

// Returns one section of a file such as ~/.aws/config. A nested setting has a name such as
// "s3.addressing_style".
std::map<std::string, std::string> ParseAwsSection(std::string_view text, std::string_view section);

}  // namespace nokv::backup
