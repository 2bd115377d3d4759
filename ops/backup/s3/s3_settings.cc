#include "ops/backup/s3/s3_settings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint64_t kAwsFileBytesMax = 4 << 20;

using AwsSection = std::map<std::string, std::string>;

std::string Stripped(std::string_view text) {
  return std::string(absl::StripAsciiWhitespace(AbslView(text)));
}

bool IsWordWith(std::string_view text, std::string_view marks) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char letter) {
    return absl::ascii_isalnum(static_cast<unsigned char>(letter)) ||
           marks.find(letter) != std::string_view::npos;
  });
}

bool HasControlByte(std::string_view text) {
  return std::any_of(text.begin(), text.end(), absl::ascii_iscntrl);
}

std::string FirstSet(std::initializer_list<std::string> values) {
  for (const std::string& value : values) {
    if (!value.empty()) return value;
  }
  return "";
}

absl::Status ParseS3Address(std::string_view address, S3Settings& settings) {
  address.remove_prefix(std::min(address.size(), kS3Scheme.size()));
  settings.bucket = address.substr(0, address.find('/'));
  address.remove_prefix(settings.bucket.size());
  if (!IsWordWith(settings.bucket, ".-_") || settings.bucket[0] == '.') {
    return InvalidArgumentError(
        "the address has no valid name of a bucket\nwrite s3://BUCKET/PREFIX; the server belongs "
        "in AWS_ENDPOINT_URL, and credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  for (const absl::string_view folder : absl::StrSplit(AbslView(address), '/', absl::SkipEmpty())) {
    if (folder == "." || folder == ".." || HasControlByte(StdView(folder)) ||
        folder.find('?') != absl::string_view::npos) {
      return InvalidArgumentError(
          "the prefix in the bucket has '?', a control character, or the folder '.' or '..'\n"
          "choose another prefix; settings belong in variables such as AWS_REGION");
    }
    settings.prefix.append(StdView(folder)).push_back('/');
  }
  return absl::OkStatus();
}

// A default file may be absent, or closed to a service that has its credentials in variables.
absl::StatusOr<std::string> ReadAwsFile(const vfs::FileSystem& files, const Variables& variables,
                                        const char* variable, std::string_view name) {
  std::string path = variables(variable);
  if (path.empty()) {
    path = fmt::format("{}/.aws/{}", variables("HOME"), name);
    if (!files.Exists(path)) return std::string();
  }
  absl::StatusOr<std::string> text = vfs::ReadFile(files, path, kAwsFileBytesMax);
  if (text.ok()) return text;
  const bool is_optional = variables(variable).empty() && !variables("AWS_ACCESS_KEY_ID").empty();
  if (is_optional && absl::IsPermissionDenied(text.status())) return std::string();
  return PermissionDeniedError("{}\nname a readable file with {}", StdView(text.status().message()),
                               variable);
}

absl::StatusOr<AwsSection> LoadProfile(const std::string& name, const Variables& variables,
                                       const vfs::FileSystem& files) {
  ASSIGN_OR_RETURN(const std::string credentials,
                   ReadAwsFile(files, variables, "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  ASSIGN_OR_RETURN(const std::string config,
                   ReadAwsFile(files, variables, "AWS_CONFIG_FILE", "config"));
  AwsSection profile = ParseAwsSection(credentials, name);
  profile.merge(ParseAwsSection(config, "profile " + name));
  if (name == "default") {
    profile.merge(ParseAwsSection(config, name));
  } else if (profile.empty()) {
    return InvalidArgumentError("the files of AWS have no profile \"{}\"\ncorrect AWS_PROFILE",
                                name);
  }
  profile.merge(ParseAwsSection(config, "services " + profile["services"]));
  return profile;
}

absl::StatusOr<S3Credentials> ChooseCredentials(const Variables& variables, AwsSection& profile,
                                                const std::string& profile_name) {
  // Secrets that were made from files often end with a newline.
  S3Credentials found{
      Stripped(variables("AWS_ACCESS_KEY_ID")), Stripped(variables("AWS_SECRET_ACCESS_KEY")),
      Stripped(variables("AWS_SESSION_TOKEN")), "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"};
  if (found.access_key_id.empty() && found.secret.empty()) {
    found = {profile["aws_access_key_id"], profile["aws_secret_access_key"],
             profile["aws_session_token"],
             fmt::format("the profile \"{}\" of the credentials file", profile_name)};
  }
  if (found.access_key_id.empty() || found.secret.empty()) {
    return PermissionDeniedError(
        "there are no complete credentials for S3\nset AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY, or put both into ~/.aws/credentials; NoKV doesn't ask a metadata "
        "service and doesn't assume roles");
  }
  if (HasControlByte(found.access_key_id + found.secret + found.session_token)) {
    return InvalidArgumentError("the credentials for S3 have a control character\ncheck {}",
                                found.origin);
  }
  return found;
}

absl::StatusOr<std::string> BucketUrl(const S3Settings& settings, std::string endpoint,
                                      const std::string& style) {
  if (style != "auto" && style != "path" && style != "virtual") {
    return InvalidArgumentError(
        "unknown addressing style \"{}\"\nset AWS_S3_ADDRESSING_STYLE to path or virtual", style);
  }
  // The certificates of AWS don't cover names with further dots.
  const bool fits_host =
      IsWordWith(settings.bucket, "-") && settings.bucket == absl::AsciiStrToLower(settings.bucket);
  const bool is_virtual = style == "auto" ? endpoint.empty() && fits_host : style == "virtual";
  if (endpoint.empty()) {
    endpoint = fmt::format("https://s3.{}.amazonaws.com{}", settings.region,
                           settings.region.starts_with("cn-") ? ".cn" : "");
  }
  while (endpoint.ends_with('/')) endpoint.pop_back();
  const bool has_scheme = endpoint.starts_with("http://") || endpoint.starts_with("https://");
  if (!has_scheme || !IsWordWith(endpoint, ":/.-_[]")) {
    return InvalidArgumentError(
        "the endpoint of S3 is malformed\nset AWS_ENDPOINT_URL to https://HOST[:PORT] or "
        "http://HOST[:PORT], without a user or a password");
  }
  if (!is_virtual) return endpoint + "/" + settings.bucket;
  return endpoint.insert(endpoint.find("//") + 2, settings.bucket + ".");
}

}  // namespace

AwsSection ParseAwsSection(std::string_view text, std::string_view section) {
  AwsSection settings;
  bool is_inside = false;
  std::string parent;  // The last setting without a value, with a dot.
  size_t parent_indent = 0;
  for (const absl::string_view raw : absl::StrSplit(AbslView(text), '\n')) {
    const std::string line = Stripped(StdView(raw));
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    const size_t indent = raw.find(line[0]);
    if (indent <= parent_indent) parent.clear();
    if (line[0] == '[') {
      is_inside = Stripped(line.substr(1, line.find(']') - 1)) == section;
    } else if (const size_t equals = line.find('='); is_inside && equals != std::string::npos) {
      const std::string name = absl::AsciiStrToLower(Stripped(line.substr(0, equals)));
      if (equals + 1 < line.size()) {
        settings[parent + name] = Stripped(line.substr(equals + 1));
      } else if (parent.empty()) {
        parent = name + ".";
        parent_indent = indent;
      }
    }
  }
  return settings;
}

absl::StatusOr<S3Settings> LoadS3Settings(std::string_view address, const Variables& variables,
                                          const vfs::FileSystem& files) {
  S3Settings settings;
  RETURN_IF_ERROR(ParseS3Address(address, settings));
  const std::string name = FirstSet({variables("AWS_PROFILE"), "default"});
  ASSIGN_OR_RETURN(AwsSection profile, LoadProfile(name, variables, files));
  ASSIGN_OR_RETURN(settings.credentials, ChooseCredentials(variables, profile, name));
  settings.region = FirstSet(
      {variables("AWS_REGION"), variables("AWS_DEFAULT_REGION"), profile["region"], "us-east-1"});
  if (!IsWordWith(settings.region, "-_")) {
    return InvalidArgumentError("the region is malformed\nset AWS_REGION to a name like eu-west-1");
  }
  settings.ca_file = FirstSet({variables("AWS_CA_BUNDLE"), profile["ca_bundle"]});
  const std::string attempts = FirstSet({variables("AWS_MAX_ATTEMPTS"), profile["max_attempts"]});
  if (!attempts.empty() &&
      (!absl::SimpleAtoi(attempts, &settings.attempts_max) || settings.attempts_max < 1)) {
    return InvalidArgumentError(
        "the number of attempts is malformed\nset AWS_MAX_ATTEMPTS to 1 or more");
  }
  const std::string endpoint =
      FirstSet({variables("AWS_ENDPOINT_URL_S3"), variables("AWS_ENDPOINT_URL"),
                profile["s3.endpoint_url"], profile["endpoint_url"]});
  const std::string style =
      FirstSet({variables("AWS_S3_ADDRESSING_STYLE"), profile["s3.addressing_style"], "auto"});
  ASSIGN_OR_RETURN(settings.bucket_url, BucketUrl(settings, endpoint, style));
  return settings;
}

}  // namespace nokv::backup
