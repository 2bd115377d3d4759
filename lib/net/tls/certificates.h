// The CAs, the certificate and the key of a process, loaded from PEM files.
//
// Reload() takes new files only if they fit together. So a process keeps working while somebody
// replaces its certificate and its key one after the other. A node's certificate must be signed by
// one of the CAs, and only another node's certificate can replace it.
//
// Thread-safety: safe. Material is constant.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

struct ssl_ctx_st;

namespace nokv::vfs {
class FileSystem;
}

namespace nokv::tls {

// A running cluster switches to TLS by passing through these modes, one process at a time.
enum class Mode : uint8_t {
  kAccept = 1,   // Accepts TLS and plain text. Connects without TLS.
  kPrefer = 2,   // Accepts both. Connects with TLS.
  kRequire = 3,  // Only TLS.
};

inline constexpr std::string_view kNodeName = "nokv-node";

struct Settings {
  // One or more CAs. If it is empty, a client trusts those of the system, and a server
  // asks for no certificates.
  std::string ca_file = {};
  std::string cert_file = {};  // The certificate, then its chain. Optional for a client.
  std::string key_file = {};
  Mode mode = Mode::kRequire;
  // A certificate is a node's if its common name or one of its DNS or URI names is listed here. A
  // name that begins with "*." stands for any one label.
  std::vector<std::string> node_names = {std::string(kNodeName)};
  bool is_server = false;  // If set, a certificate that is not valid for servers is refused.
  // A gateway shows these to Redis clients instead. They are loaded as separate Certificates.
  std::string redis_cert_file = {};
  std::string redis_key_file = {};
};

// The content of the three files.
struct PemTexts {
  std::string ca = {};
  std::string cert = {};
  std::string key = {};

  bool operator==(const PemTexts&) const = default;
};

// The names in a certificate that a CA has confirmed.
struct Identity {
  std::string common_name = {};               // A user's certificate has the user's name here.
  std::vector<std::string> other_names = {};  // DNS and URI names.
};

// The checked content of the files at one time.
struct Material {
  // PEM without other text, as gRPC needs it. The last two are empty without a certificate.
  std::string ca_pem = {};
  std::string cert_pem = {};
  std::string key_pem = {};
  Identity identity = {};
  uint64_t certificate_expiry_ms = 0;  // The earliest of the chain. 0 without a certificate.
  uint64_t authority_expiry_ms = 0;    // Of the CA that has signed it, or else the latest.
  uint64_t certificate_start_ms = 0;   // When these two certificates became valid.
  uint64_t authority_start_ms = 0;
  // For Stream. A server asks for a client's certificate, but doesn't demand one.
  std::shared_ptr<ssl_ctx_st> server_context = {};  // Null without a certificate.
  std::shared_ptr<ssl_ctx_st> client_context = {};
};

class Certificates {
 public:
  // Errors name the file, the cause and the next step: for example a certificate that has expired,
  // or a key that belongs to another certificate. `files` and `clock` must outlive the result.
  static absl::StatusOr<std::shared_ptr<Certificates>> Load(const Settings& settings,
                                                            const vfs::FileSystem& files,
                                                            Clock& clock);

  // Like Load(), but ignores the files in `settings`. Reload() never changes the result.
  static absl::StatusOr<std::shared_ptr<Certificates>> FromPem(const PemTexts& texts, Clock& clock,
                                                               const Settings& settings = {});

  virtual ~Certificates() = default;

  virtual const Settings& settings() const = 0;

  // Never null. Use it for each new connection.
  virtual std::shared_ptr<const Material> Current() const = 0;

  // Reads the files again, which is cheap if they have not changed. True if Current() is new. After
  // an error Current() stays as it was.
  virtual absl::StatusOr<bool> Reload() = 0;

  virtual bool IsNode(const Identity& identity) const = 0;

  bool connects_with_tls() const { return settings().mode != Mode::kAccept; }

  bool accepts_plain_text() const { return settings().mode != Mode::kRequire; }
};

}  // namespace nokv::tls
