#include "cmd/daemon/security.h"

#include "cmd/config/topology.h"
#include "cmd/daemon/certificate_watch.h"
#include "cmd/daemon/metrics.h"
#include "cmd/daemon/password_source.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/periodic_call.h"
#include "engine/vfs/file_system.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <absl/strings/str_split.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr absl::Duration kReloadPause = absl::Seconds(1);

bool IsLoopbackSocket(const addrinfo& at) {
  if (at.ai_family == AF_INET) {
    const in_addr address = reinterpret_cast<const sockaddr_in*>(at.ai_addr)->sin_addr;
    return ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET;
  }
  if (at.ai_family != AF_INET6) return false;
  const in6_addr& address = reinterpret_cast<const sockaddr_in6*>(at.ai_addr)->sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&address) ||
         (IN6_IS_ADDR_V4MAPPED(&address) && address.s6_addr[12] == IN_LOOPBACKNET);
}

absl::Status CheckIsNode(const tls::Certificates& certificates) {
  const tls::Identity identity = certificates.Current()->identity;
  if (certificates.IsNode(identity)) return absl::OkStatus();
  const tls::Settings& settings = certificates.settings();
  return InvalidArgumentError(
      "the certificate in {} is not a node's: it is for {}, and has none of the names {}\n"
      "create one with `nokv certs node`, or add its name with --tls-node-name",
      settings.cert_file, users::Quoted(identity.common_name),
      fmt::join(settings.node_names, ", "));
}

class DaemonSecurity final : public Security {
 public:
  explicit DaemonSecurity(std::shared_ptr<tls::Certificates> certificates)
      : audit_(SystemClock(), [](const std::string& line) { spdlog::info("{}", line); }),
        sign_in_(*hash_thread_),
        guard_{.certificates = std::move(certificates),
               .directory = directory_,
               .sign_in = sign_in_,
               .audit = audit_} {
    if (guard_.certificates == nullptr) return;
    watch_ = std::make_unique<CertificateWatch>(*guard_.certificates, SystemClock());
    LookAtCertificates();
    reloads_ = std::make_unique<PeriodicCall>(kReloadPause, [this] { LookAtCertificates(); });
  }

  ~DaemonSecurity() override {
    reloads_.reset();
    sign_in_.Stop();
    hash_thread_.reset();
  }

  const users::Guard& guard() const override { return guard_; }

  void NoteListening(std::string_view address) override {
    if (IsLoopback(address)) return;
    listens_beyond_loopback_ = true;
    if (guard_.certificates == nullptr) {
      spdlog::warn(
          "listening on {} without TLS: other machines can reach this port, and read its traffic; "
          "see docs/security.md",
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
    std::vector<prometheus::MetricFamily> families = {
        Gauge({"nokv_tls_reload_failing",
               "1 while the TLS files can't be used, and the previous ones stay in use"},
              watch_ != nullptr && watch_->is_failing() ? 1 : 0),
        Counter({"nokv_sign_in_failures_total", "Sign-ins with wrong credentials"},
                static_cast<double>(counts.failed_sign_ins)),
        Counter({"nokv_refusals_total", "Calls and connections that were refused"},
                static_cast<double>(counts.refusals)),
        Gauge({"nokv_checks_users", "1 if callers must sign in, and have only their permissions"},
              users != nullptr && users->is_checking() ? 1 : 0)};
    if (guard_.certificates != nullptr) families.push_back(ExpiryFamily());
    return families;
  }

 private:
  void LookAtCertificates() {
    for (const CertificateWatch::Line& line : watch_->Look()) {
      spdlog::log(line.is_warning ? spdlog::level::warn : spdlog::level::info, "{}", line.text);
    }
  }

  prometheus::MetricFamily ExpiryFamily() const {
    prometheus::MetricFamily family = GaugeFamily(
        {"nokv_tls_certificate_expiry_timestamp_seconds", "When the certificate expires"});
    const auto add = [&family](const char* certificate, uint64_t expiry_ms) {
      if (expiry_ms == 0) return;
      AddValue(family, static_cast<double>(expiry_ms) / 1000, {{"certificate", certificate}});
    };
    const std::shared_ptr<const tls::Material> material = guard_.certificates->Current();
    add("own", material->certificate_expiry_ms);
    add("authority", material->authority_expiry_ms);
    return family;
  }

  users::Directory directory_;
  users::AuditLog audit_;
  std::unique_ptr<Executor> hash_thread_ = NewThreadPool(1);
  users::SignIn sign_in_;
  const users::Guard guard_;
  std::atomic<bool> listens_beyond_loopback_ = false;
  std::unique_ptr<CertificateWatch> watch_;  // Null without TLS.
  std::unique_ptr<PeriodicCall> reloads_;
};

}  // namespace

void AddDaemonTlsFlags(CLI::App& app, TlsFlags& flags) {
  // CLI11 would apply a variable also to the subcommands that don't run.
  const auto add = [&app](const std::string& flag, std::string& field, const std::string& variable,
                          const std::string& text) {
    field = Variable(variable);
    return app.add_option(flag, field, fmt::format("{}. Variable: {}", text, variable))
        ->group("TLS")
        ->type_name("FILE");
  };
  add("--tls-ca", flags.ca, "NOKV_TLS_CA", "Authorities that sign nodes and clients (PEM)");
  add("--tls-cert", flags.cert, "NOKV_TLS_CERT", "Certificate of this process, then its chain");
  add("--tls-key", flags.key, "NOKV_TLS_KEY", "Private key of the certificate");
  add("--tls-mode", flags.mode, "NOKV_TLS_MODE",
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

absl::StatusOr<std::optional<tls::Settings>> DaemonTlsSettings(
    const TlsFlags& flags, const std::optional<tls::Settings>& from_topology) {
  if (!from_topology && flags.ca.empty() && flags.cert.empty() && flags.key.empty() &&
      flags.mode.empty() && flags.node_names.empty()) {
    return std::nullopt;
  }
  tls::Settings settings = from_topology.value_or(tls::Settings());
  if (!flags.ca.empty()) settings.ca_file = flags.ca;
  if (!flags.cert.empty()) settings.cert_file = flags.cert;
  if (!flags.key.empty()) settings.key_file = flags.key;
  if (!flags.node_names.empty()) settings.node_names = flags.node_names;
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
  std::string_view host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(std::string(host).c_str(), nullptr, &hints, &found) != 0) return false;
  bool is_loopback = true;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    is_loopback = is_loopback && IsLoopbackSocket(*at);
  }
  freeaddrinfo(found);
  return is_loopback;
}

absl::StatusOr<std::unique_ptr<Security>> Security::Start(
    const std::optional<tls::Settings>& settings, bool is_node) {
  if (!settings) return std::make_unique<DaemonSecurity>(nullptr);
  if (is_node && settings->ca_file.empty()) {
    return InvalidArgumentError(
        "--tls-ca is missing\nthe processes of a cluster need the authority to check each other; "
        "`nokv certs ca` calls its file ca.pem");
  }
  tls::Settings of_server = *settings;
  of_server.is_server = !is_node;  // CheckIsNode() has the better message for nodes.
  ASSIGN_OR_RETURN(std::shared_ptr<tls::Certificates> certificates,
                   tls::Certificates::Load(of_server, vfs::PosixFileSystem(), SystemClock()));
  if (is_node) RETURN_IF_ERROR(CheckIsNode(*certificates));
  return std::make_unique<DaemonSecurity>(std::move(certificates));
}

}  // namespace nokv::daemon
