// The flags for TLS and passwords that all programs share, and the parts that a daemon builds from
// them.
//
// Thread-safety: the flags belong to the main thread. Security is safe.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/tls/certificates.h"

#include <prometheus/metric_family.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): the name is that of CLI11.
class App;
}

namespace nokv::daemon {

// Empty fields were not given. Each flag also has a variable, such as NOKV_TLS_CA.
struct TlsFlags {
  std::string ca = {};
  std::string cert = {};
  std::string key = {};
  std::string mode = {};
  std::vector<std::string> node_names = {};
  std::string redis_cert = {};
  std::string redis_key = {};
};

// Adds --tls-ca, --tls-cert, --tls-key, --tls-mode and --tls-node-name.
void AddDaemonTlsFlags(CLI::App& app, TlsFlags& flags);

// Adds --redis-tls-cert and --redis-tls-key, which only a gateway has.
void AddRedisTlsFlags(CLI::App& app, TlsFlags& flags);

// Returns the settings that load the certificate for Redis clients, if there is a separate one.
std::optional<tls::Settings> RedisTlsSettings(const tls::Settings& settings);

// Returns nothing if TLS is off. Flags count before `from_topology`, field by field.
absl::StatusOr<std::optional<tls::Settings>> DaemonTlsSettings(
    const TlsFlags& flags, const std::optional<tls::Settings>& from_topology);

// True if only this machine can reach HOST:PORT. Looks up a name.
bool IsLoopback(std::string_view address);

class Security {
 public:
  // Loads the certificates, and reloads them every second. With `is_node`, the certificate must be
  // a node's. The directory of users is empty until the daemon publishes some.
  static absl::StatusOr<std::unique_ptr<Security>> Start(
      const std::optional<tls::Settings>& settings, bool is_node);

  virtual ~Security() = default;

  virtual const users::Guard& guard() const = 0;

  // Call this for each HOST:PORT on which the daemon listens. Warns in the log if other machines
  // can reach it without TLS.
  virtual void NoteListening(std::string_view address) = 0;
  virtual bool listens_beyond_loopback() const = 0;

  // Expiry of the certificates, failed reloads, authentication failures, refusals, and whether
  // authentication is enabled.
  virtual std::vector<prometheus::MetricFamily> Metrics() const = 0;
};

}  // namespace nokv::daemon
