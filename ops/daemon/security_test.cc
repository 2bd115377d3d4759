#include "ops/daemon/security.h"

#include "ops/daemon/certificate_watch.h"

#include <catch2/catch.hpp>

#include <memory>
#include <utility>

namespace nokv::daemon::security_test {
namespace {

using Catch::Contains;

TEST_CASE("TLS flags count before the topology, field by field", "[daemon]") {
  CHECK_FALSE(DaemonTlsSettings({}, std::nullopt).value());
  const tls::Settings file{
      .ca_file = "a", .cert_file = "b", .key_file = "c", .mode = tls::Mode::kAccept};
  CHECK(DaemonTlsSettings({}, file)->value().mode == tls::Mode::kAccept);
  const tls::Settings mixed =
      DaemonTlsSettings({.cert = "x", .mode = "prefer", .node_names = {"n"}}, file)->value();
  CHECK(mixed.ca_file == "a");
  CHECK(mixed.cert_file == "x");
  CHECK(mixed.mode == tls::Mode::kPrefer);
  CHECK(mixed.node_names == std::vector<std::string>{"n"});
  CHECK(DaemonTlsSettings({.cert = "b", .key = "c"}, std::nullopt)->value().mode ==
        tls::Mode::kRequire);
}

TEST_CASE("incomplete TLS flags are refused, so that nobody runs without TLS by mistake",
          "[daemon]") {
  const auto error_of = [](const TlsFlags& flags) {
    return DaemonTlsSettings(flags, std::nullopt).status().ToString();
  };
  CHECK_THAT(error_of({.ca = "a"}), Contains("--tls-cert is missing"));
  CHECK_THAT(error_of({.mode = "require"}), Contains("--tls-cert is missing"));
  CHECK_THAT(error_of({.redis_cert = "d", .redis_key = "e"}), Contains("--tls-cert is missing"));
  CHECK_THAT(error_of({.cert = "b", .key = "c", .redis_cert = "d"}), Contains("give both"));
  CHECK_THAT(error_of({.cert = "b"}), Contains("--tls-key is missing"));
  CHECK_THAT(error_of({.cert = "b", .key = "c", .mode = "on"}), Contains("accept, prefer"));
  CHECK_THAT(error_of({.cert = "b", .key = "c", .node_names = {""}}), Contains("is empty"));
  CHECK_THAT(Security::Start(tls::Settings{.cert_file = "b", .key_file = "c"}, /*is_node=*/true)
                 .status()
                 .ToString(),
             Contains("--tls-ca is missing"));
}

TEST_CASE("only loopback addresses are out of other machines' reach", "[daemon]") {
  for (const char* address : {"127.0.0.1:1", "127.3.2.1:1", "[::1]:1", "localhost:1"}) {
    CAPTURE(address);
    CHECK(IsLoopback(address));
  }
  for (const char* address : {"0.0.0.0:1", "[::]:1", "10.0.0.1:1", "[::ffff:10.0.0.1]:1"}) {
    CAPTURE(address);
    CHECK_FALSE(IsLoopback(address));
  }
}

class ScriptedCertificates final : public tls::Certificates {
 public:
  const tls::Settings& settings() const override { return settings_; }

  std::shared_ptr<const tls::Material> Current() const override { return material; }

  absl::StatusOr<bool> Reload() override { return outcome; }

  bool IsNode(const tls::Identity& /*identity*/) const override { return true; }

  std::shared_ptr<tls::Material> material = std::make_shared<tls::Material>();
  absl::StatusOr<bool> outcome = false;

 private:
  const tls::Settings settings_ = {.ca_file = "ca.pem", .cert_file = "node.pem"};
};

TEST_CASE("the log gets one line for each change and each new failure of TLS files", "[daemon]") {
  ManualClock clock;
  ScriptedCertificates certificates;
  CertificateWatch watch(certificates, clock);
  CHECK(watch.Look().empty());
  for (const char* failure : {"one", "two"}) {
    certificates.outcome = FailedPreconditionError("{}", failure);
    CHECK_THAT(watch.Look().at(0).text, Catch::EndsWith(failure));
    CHECK(watch.Look().empty());
    CHECK(watch.is_failing());
  }
  certificates.outcome = true;
  CHECK_THAT(watch.Look().at(0).text, Contains("reloaded"));
  CHECK_FALSE(watch.is_failing());
}

TEST_CASE("the log warns once a day of a certificate near its end", "[daemon]") {
  ManualClock clock;
  ScriptedCertificates certificates;
  certificates.material->certificate_expiry_ms = clock.WallMillis() + uint64_t{15} * 86'400'000;
  CertificateWatch watch(certificates, clock);
  CHECK(watch.Look().empty());
  clock.Advance(absl::Hours(25));
  CHECK_THAT(watch.Look().at(0).text,
             Contains("the certificate in node.pem expires at 2023-11-29"));
  clock.Advance(absl::Hours(23));
  CHECK(watch.Look().empty());
  clock.Advance(absl::Hours(24 * 14));
  CHECK_THAT(watch.Look().at(0).text, Contains("has expired"));
}

TEST_CASE("the log warns of a short-lived certificate only if its renewal is overdue", "[daemon]") {
  ManualClock clock;
  ScriptedCertificates certificates;
  certificates.material->certificate_start_ms = clock.WallMillis();
  certificates.material->certificate_expiry_ms = clock.WallMillis() + 3'600'000;
  CertificateWatch watch(certificates, clock);
  clock.Advance(absl::Minutes(44));
  CHECK(watch.Look().empty());
  clock.Advance(absl::Minutes(1));
  CHECK_THAT(watch.Look().at(0).text, Contains("expires at"));
  clock.Advance(absl::Minutes(15));
  CHECK_THAT(watch.Look().at(0).text, Contains("has expired"));
}

}  // namespace
}  // namespace nokv::daemon::security_test
