#include "ops/daemon/security.h"

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/periodic_call.h"
#include "engine/vfs/file_system.h"
#include "lib/net/socket/resolver.h"
#include "lib/net/tls/grpc_curves.h"
#include "lib/net/tls/renewal.h"
#include "ops/daemon/certificate_watch.h"
#include "ops/daemon/metrics.h"
#include "ops/daemon/password_source.h"
#include "ops/topology/topology.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <absl/strings/str_split.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <list>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr absl::Duration kReloadPause = absl::Seconds(1);

absl::Status CheckIsNode(const tls::Certificates& certificates) {
  const tls::Identity identity = certificates.Current()->identity;
  if (certificates.IsNode(identity)) return absl::OkStatus();
  const tls::Settings& settings = certificates.settings();
  return InvalidArgumentError(
      "the certificate in {} is not a node's: it is for {}, and has none of the names {}\n"
      "create one with `nokv certs node`, or add its name with --tls-node-name; a gateway takes a "
      "certificate for Redis clients as --redis-tls-cert",
      settings.cert_file, users::Quoted(identity.common_name),
      fmt::join(settings.node_names, ", "));
}

class DaemonSecurity final : public Security {
 public:
  DaemonSecurity(std::shared_ptr<tls::Certificates> certificates,
                 std::shared_ptr<tls::Certificates> redis_certificates)
      : audit_(SystemClock(), [](const std::string& line) { spdlog::info("{}", line); }),
        verifier_(*hash_thread_),
        guard_{.certificates = std::move(certificates),
               .directory = directory_,
               .verifier = verifier_,
               .audit = audit_,
               .redis_certificates = std::move(redis_certificates)} {
    if (guard_.certificates == nullptr) return;
    for (const auto& each : {guard_.certificates, guard_.redis_certificates}) {
      if (each != nullptr) watches_.emplace_back(*each, SystemClock());
    }
    LookAtCertificates();
    reloads_ = std::make_unique<PeriodicCall>(kReloadPause, [this] { LookAtCertificates(); });
  }

  ~DaemonSecurity() override {
    reloads_.reset();
    verifier_.Stop();
    hash_thread_.reset();
  }

  const users::Guard& guard() const override { return guard_; }

  void NoteListening(std::string_view address) override {
    if (IsLoopback(address)) return;
    listens_beyond_loopback_ = true;
    if (guard_.certificates == nullptr) {
      spdlog::warn(
          "listening on {} without TLS: other machines can reach this port, and read its traffic; "
          "see docs/operate/security.md",
          address);
    } else if (guard_.certificates->accepts_plain_text()) {
      spdlog::warn(
          "listening on {} with --tls-mode {}, which also accepts plain text; end the switch to "
          "TLS with --tls-mode require",
          address, config::TlsModeName(guard_.certificates->settings().mode));
    }
  }

  bool listens_beyond_loopback() const override { return listens_beyond_loopback_; }

  std::vector<prometheus::MetricFamily> Metrics() const override {
    const users::AuditLog::Counts counts = audit_.counts();
    const std::shared_ptr<const users::UserSet> users = directory_.Current();
    const bool is_reload_failing = std::any_of(
        watches_.begin(), watches_.end(), [](const auto& watch) { return watch.is_failing(); });
    std::vector<prometheus::MetricFamily> families = {
        Gauge({"nokv_tls_reload_failing",
               "1 while the TLS files can't be used, and the previous ones stay in use"},
              is_reload_failing ? 1 : 0),
        Counter({"nokv_sign_in_failures_total", "Failed authentication attempts"},
                static_cast<double>(counts.auth_failures)),
        Counter({"nokv_refusals_total", "Calls and connections that were refused"},
                static_cast<double>(counts.refusals)),
        Gauge({"nokv_checks_users",
               "1 if callers must authenticate, and have only their permissions"},
              users != nullptr && users->is_checking() ? 1 : 0)};
    if (guard_.certificates != nullptr) AddCertificateDates(families);
    return families;
  }

 private:
  void LookAtCertificates() {
    for (CertificateWatch& watch : watches_) {
      for (const CertificateWatch::Line& line : watch.Look()) {
        spdlog::log(line.is_warning ? spdlog::level::warn : spdlog::level::info, "{}", line.text);
      }
    }
  }

  void AddCertificateDates(std::vector<prometheus::MetricFamily>& families) const {
    prometheus::MetricFamily expiry = GaugeFamily(
        {"nokv_tls_certificate_expiry_timestamp_seconds", "When the certificate expires"});
    prometheus::MetricFamily renewal =
        GaugeFamily({"nokv_tls_certificate_renewal_timestamp_seconds",
                     "When the certificate's renewal becomes overdue"});
    const auto add = [&](const char* name, const tls::Validity& validity) {
      if (validity.end_ms == 0) return;
      AddValue(expiry, static_cast<double>(validity.end_ms) / 1000, {{"certificate", name}});
      AddValue(renewal, static_cast<double>(tls::RenewalDueMillis(validity)) / 1000,
               {{"certificate", name}});
    };
    std::shared_ptr<const tls::Material> material = guard_.certificates->Current();
    add("own", {material->certificate_start_ms, material->certificate_expiry_ms});
    add("authority", {material->authority_start_ms, material->authority_expiry_ms});
    if (guard_.redis_certificates != nullptr) {
      material = guard_.redis_certificates->Current();
      add("redis", {material->certificate_start_ms, material->certificate_expiry_ms});
    }
    families.push_back(std::move(expiry));
    families.push_back(std::move(renewal));
  }

  users::Directory directory_;
  users::AuditLog audit_;
  std::unique_ptr<Executor> hash_thread_ = NewThreadPool(1);
  users::PasswordVerifier verifier_;
  const users::Guard guard_;
  std::atomic<bool> listens_beyond_loopback_ = false;
  std::list<CertificateWatch> watches_;  // Empty without TLS.
  std::unique_ptr<PeriodicCall> reloads_;
};

CLI::Option* AddTlsFlag(CLI::App& app, const std::string& flag, std::string& field,
                        const std::string& variable, const std::string& text) {
  // CLI11 would apply a variable also to the subcommands that don't run.
  field = Variable(variable);
  return app.add_option(flag, field, fmt::format("{}. Variable: {}", text, variable))
      ->group("TLS")
      ->type_name("FILE");
}

}  // namespace

void AddDaemonTlsFlags(CLI::App& app, TlsFlags& flags) {
  AddTlsFlag(app, "--tls-ca", flags.ca, "NOKV_TLS_CA",
             "CA certificates for nodes and clients (PEM)");
  AddTlsFlag(app, "--tls-cert", flags.cert, "NOKV_TLS_CERT",
             "Certificate of this process, then its chain");
  AddTlsFlag(app, "--tls-key", flags.key, "NOKV_TLS_KEY", "Private key of the certificate");
  AddTlsFlag(
      app, "--tls-mode", flags.mode, "NOKV_TLS_MODE",
      "require (the default), or a step of a running cluster's switch to TLS: accept, then prefer")
      ->type_name("MODE");
  flags.node_names = absl::StrSplit(Variable("NOKV_TLS_NODE_NAME"), ',', absl::SkipEmpty());
  app.add_option("--tls-node-name", flags.node_names,
                 "Names that mark a certificate as a node's, instead of nokv-node. Variable: "
                 "NOKV_TLS_NODE_NAME")
      ->delimiter(',')
      ->default_str("")
      ->group("TLS")
      ->type_name("NAME[,...]");
}

void AddRedisTlsFlags(CLI::App& app, TlsFlags& flags) {
  AddTlsFlag(
      app, "--redis-tls-cert", flags.redis_cert, "NOKV_REDIS_TLS_CERT",
      "Certificate that Redis clients get instead of --tls-cert, such as one of a public CA");
  AddTlsFlag(app, "--redis-tls-key", flags.redis_key, "NOKV_REDIS_TLS_KEY",
             "Private key of that certificate");
}

std::optional<tls::Settings> RedisTlsSettings(const tls::Settings& settings) {
  if (settings.redis_cert_file.empty()) return std::nullopt;
  return tls::Settings{.cert_file = settings.redis_cert_file,
                       .key_file = settings.redis_key_file,
                       .node_names = {},
                       .is_server = true};
}

absl::StatusOr<std::optional<tls::Settings>> DaemonTlsSettings(
    const TlsFlags& flags, const std::optional<tls::Settings>& from_topology) {
  if (flags.redis_cert.empty() != flags.redis_key.empty()) {
    return InvalidArgumentError("--redis-tls-cert and --redis-tls-key need each other; give both");
  }
  if (!from_topology && flags.ca.empty() && flags.cert.empty() && flags.key.empty() &&
      flags.mode.empty() && flags.node_names.empty()) {
    if (flags.redis_cert.empty()) return std::nullopt;
    return InvalidArgumentError(
        "--redis-tls-cert is a second certificate, but --tls-cert is missing\n"
        "with a cluster, add the node's TLS flags; with an embedded database, give the files as "
        "--tls-cert and --tls-key");
  }
  tls::Settings settings = from_topology.value_or(tls::Settings());
  if (!flags.ca.empty()) settings.ca_file = flags.ca;
  if (!flags.cert.empty()) settings.cert_file = flags.cert;
  if (!flags.key.empty()) settings.key_file = flags.key;
  if (!flags.node_names.empty()) settings.node_names = flags.node_names;
  settings.redis_cert_file = flags.redis_cert;
  settings.redis_key_file = flags.redis_key;
  if (!flags.mode.empty()) {
    const std::optional<tls::Mode> mode = config::TlsModeOf(flags.mode);
    if (!mode) {
      return InvalidArgumentError("--tls-mode {} is not one of accept, prefer, require",
                                  users::Quoted(flags.mode));
    }
    settings.mode = *mode;
  }
  if (settings.cert_file.empty() || settings.key_file.empty()) {
    return InvalidArgumentError(
        "TLS needs a certificate and its key, but {} is missing\n"
        "`nokv certs node` creates both; to run without TLS, remove all --tls flags and NOKV_TLS "
        "variables",
        settings.cert_file.empty() ? "--tls-cert" : "--tls-key");
  }
  // An empty name would match certificates without a common name.
  if (std::count(settings.node_names.begin(), settings.node_names.end(), "") > 0) {
    return InvalidArgumentError("--tls-node-name is empty");
  }
  return settings;
}

bool IsLoopback(std::string_view address) {
  if (address.starts_with("unix:")) return true;
  const auto ips = net::LookUpIps(std::string(net::SplitAddress(address).host));
  return ips.ok() && std::all_of(ips->begin(), ips->end(), net::IsLoopbackIp);
}

absl::StatusOr<std::unique_ptr<Security>> Security::Start(
    const std::optional<tls::Settings>& settings, bool is_node) {
  if (!settings) return std::make_unique<DaemonSecurity>(nullptr, nullptr);
  if (is_node && settings->ca_file.empty()) {
    return InvalidArgumentError(
        "--tls-ca is missing\n"
        "the processes of a cluster need the CA to check each other; `nokv certs ca` calls its "
        "file ca.pem");
  }
  tls::Settings of_server = *settings;
  of_server.is_server = !is_node;  // CheckIsNode() has the better message for nodes.
  ASSIGN_OR_RETURN(std::shared_ptr<tls::Certificates> certificates,
                   tls::Certificates::Load(of_server, vfs::PosixFileSystem(), SystemClock()));
  if (is_node) RETURN_IF_ERROR(CheckIsNode(*certificates));
  std::shared_ptr<tls::Certificates> for_redis;
  if (const std::optional<tls::Settings> redis = RedisTlsSettings(*settings)) {
    ASSIGN_OR_RETURN(for_redis,
                     tls::Certificates::Load(*redis, vfs::PosixFileSystem(), SystemClock()));
  }
  tls::AllowAllNistCurvesInGrpc();
  return std::make_unique<DaemonSecurity>(std::move(certificates), std::move(for_redis));
}

}  // namespace nokv::daemon
