#include "engine/base/clock.h"
#include "lib/net/http/http_connections.h"
#include "ops/daemon/admin_server.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/metrics.h"

#include <catch2/catch.hpp>
#include <httplib.h>

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace nokv::daemon {
namespace {

TEST_CASE("sizes are read with and without units", "[daemon]") {
  CHECK(*ParseBytes("0") == 0);
  CHECK(*ParseBytes("4096") == 4096);
  CHECK(*ParseBytes("4096B") == 4096);
  CHECK(*ParseBytes("512MiB") == 512ull << 20);
  CHECK(*ParseBytes("1g") == 1ull << 30);
  CHECK(*ParseBytes("2KB") == 2048);
  for (const char* text :
       {"", "MiB", "-1", "1x", "1 g", "1iB", "1gg", "99999999999999999999", "99999999999t"}) {
    CAPTURE(text);
    CHECK_FALSE(ParseBytes(text).ok());
  }
}

class OneCounter final : public prometheus::Collectable {
 public:
  std::vector<prometheus::MetricFamily> Collect() const override {
    prometheus::MetricFamily family = CounterFamily({"nokv_things_total", "Things"});
    AddValue(family, 3, {{"kind", "a"}});
    return {family};
  }
};

TEST_CASE("metrics become Prometheus text", "[daemon]") {
  CHECK(ToPrometheusText(OneCounter()) ==
        "# HELP nokv_things_total Things\n# TYPE nokv_things_total counter\n"
        "nokv_things_total{kind=\"a\"} 3\n");
  CHECK(ProcessMemoryBytes() > 0);
}

TEST_CASE("the admin server answers its pages", "[daemon]") {
  absl::Status readiness;
  auto server = AdminServer::Start("127.0.0.1", 0,
                                   {.metrics = [] { return std::string("m 1\n"); },
                                    .variables = [] { return std::string("{}"); },
                                    .readiness = [&] { return readiness; }});
  REQUIRE(server.ok());
  httplib::Client client("127.0.0.1", (*server)->port());
  CHECK_THAT(client.Get("/metrics")->body, Catch::StartsWith("m 1\n"));
  CHECK_THAT(client.Get("/metrics")->body, Catch::EndsWith("\nnokv_ready 1\n"));
  CHECK(client.Get("/debug/vars")->body == "{}");
  CHECK(client.Get("/healthz")->status == 200);
  CHECK(client.Get("/readyz")->status == 200);
  CHECK(client.Get("/nothing")->status == 404);
  readiness = UnavailableError("not yet");
  const auto not_ready = client.Get("/readyz");
  CHECK(not_ready->status == 503);
  CHECK(not_ready->body == "not yet\n");
  CHECK_THAT(client.Get("/metrics")->body, Catch::EndsWith("\nnokv_ready 0\n"));
  CHECK_FALSE(AdminServer::Start("192.0.2.1", 1, {}).ok());
}

// Opens a connection and sends nothing.
int ConnectTo(uint16_t port) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(connect(client, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
  return client;
}

TEST_CASE("idle connections hold up neither a probe nor the end", "[daemon]") {
  auto server = AdminServer::Start("127.0.0.1", 0,
                                   {.metrics = [] { return std::string("m 1\n"); },
                                    .variables = [] { return std::string("{}"); },
                                    .readiness = [] { return absl::OkStatus(); }});
  REQUIRE(server.ok());
  // Open more connections than the server keeps. All of them are silent, except for one that stops
  // in the middle of a request.
  std::vector<int> silent;
  for (size_t i = 0; i < kHttpConnectionsMax + 10; ++i)
    silent.push_back(ConnectTo((*server)->port()));
  CHECK(write(silent.back(), "GET /rea", 8) == 8);

  const uint64_t start_nanos = SystemClock().MonotonicNanos();
  httplib::Client scraper("127.0.0.1", (*server)->port());
  scraper.set_keep_alive(true);
  for (int i = 0; i < 3; ++i) REQUIRE(scraper.Get("/metrics"));
  httplib::Client probe("127.0.0.1", (*server)->port());
  REQUIRE(probe.Get("/readyz"));
  server->reset();
  // Idle connections must not delay the shutdown. It once took 5 s, when each of them had a thread.
  CHECK(SystemClock().MonotonicNanos() - start_nanos < 4'000'000'000);
  for (const int client : silent) close(client);
}

TEST_CASE("two admin servers do not share an address", "[daemon]") {
  const auto first = AdminServer::Start("127.0.0.1", 0, {});
  REQUIRE(first.ok());
  const auto second = AdminServer::Start("127.0.0.1", (*first)->port(), {});
  REQUIRE_FALSE(second.ok());
  CHECK(second.status().code() == absl::StatusCode::kAlreadyExists);
}

}  // namespace
}  // namespace nokv::daemon
