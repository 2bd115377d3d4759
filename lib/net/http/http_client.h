// Fetches one page from the HTTP port of a daemon, with or without TLS.
//
// cpp-httplib is not used here: it reports only that TLS has failed, and not why.
//
// Thread-safety: safe. The function blocks.
#pragma once

#include "engine/base/status.h"
#include "lib/net/http/http.h"
#include "lib/net/socket/address.h"

#include <absl/time/time.h>

#include <cstddef>
#include <memory>
#include <string>

namespace nokv::tls {
struct Material;
}

namespace nokv::daemon {

struct PageRequest {
  net::Address server = {};
  std::string path = {};
  std::shared_ptr<const tls::Material> tls = {};  // Null for plain text.
  std::string authorization = {};                 // The header's value. Only TLS sends it.
  absl::Duration timeout = absl::Seconds(5);      // For each wait.
  size_t bytes_max = 16 << 20;
};

// The errors don't name the address. They are Unauthenticated if TLS fails, InvalidArgument for an
// answer that is too long, and otherwise Unavailable.
absl::StatusOr<HttpResponse> FetchPage(const PageRequest& request);

}  // namespace nokv::daemon
