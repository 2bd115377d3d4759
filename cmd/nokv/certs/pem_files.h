// The two files of a certificate in the folder of `nokv certs`: NAME.pem and NAME-key.pem.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/ca.h"

#include <string>
#include <string_view>

namespace nokv::cli {

struct PemPaths {
  std::string cert;
  std::string key;
};

PemPaths PemPathsOf(const std::string& directory, std::string_view name);

absl::StatusOr<std::string> ReadPemFile(const std::string& path);

// AlreadyExists if one of the files exists. Only its owner may read the key, from the start.
absl::Status CreatePemFiles(const PemPaths& paths, const tls::CertifiedKey& content);

// Creates the files, or replaces each one atomically. A replaced file keeps its owner, group and
// mode, so that a service can still read a key that root has renewed.
absl::Status ReplacePemFiles(const PemPaths& paths, const tls::CertifiedKey& content);

}  // namespace nokv::cli
