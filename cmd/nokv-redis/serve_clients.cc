// The part of serving that is the same for both modes: sockets, metrics and signals.
#include "cmd/nokv-redis/dashboard.h"
#include "cmd/nokv-redis/modes.h"
#include "cmd/nokv-redis/process_figures.h"
#include "engine/base/random.h"
#include "engine/vfs/file_system.h"
#include "gateway/command/host/limit_settings.h"
#include "gateway/command/key_traffic.h"
#include "gateway/server/server.h"
#include "ops/daemon/admin_server.h"
#include "ops/daemon/allocator.h"
#include "ops/daemon/metrics.h"
#include "ops/daemon/signals.h"

#include <spdlog/spdlog.h>

#include <atomic>
#include <cstdio>
#include <optional>
#include <unistd.h>

namespace nokv::redis {
namespace {

void DescribeTo(command::Host& host, const Settings& settings, const Service& service) {
  host.process.version = NOKV_VERSION;
  host.process.id = getpid();
  host.config.password = settings.password;
  if (settings.sentinel) host.config.sentinel_password = settings.sentinel->password;
  host.scripting.bytes_max = settings.script_bytes_max;
  host.limits = settings.command_limits;
  host.config.durability = service.durability;
  host.config.sync_writes = service.sync_writes;
  host.config.request_sync = service.request_sync;
  host.process.run_id = NewRunId();
  host.process.figures = ReadProcessFigures;
  host.process.purge_memory = daemon::PurgeMemory;
  host.process.allocator_report = daemon::AllocatorReport;
  host.scripting.log = [](const std::string& line) { spdlog::info("{}", line); };
  host.config.settings["appendfsync"] = service.durability == "L2" ? "always" : "everysec";
  host.config.settings["bind"] = settings.address.host;
  host.config.settings["dir"] = vfs::DirectoryOf(settings.rdb_file);
  host.config.settings["dbfilename"] = settings.rdb_file.substr(settings.rdb_file.rfind('/') + 1);
  const server::ServerOptions& limits = settings.server;
  host.config.settings["client-output-buffer-limit"] = fmt::format(
      "normal {} 0 0 slave 0 0 0 pubsub {} {} {}", limits.output_bytes_max,
      limits.subscriber_bytes_max, limits.subscriber_bytes_soft, limits.subscriber_soft_ms / 1000);
  host.config.settings["client-query-buffer-limit"] = std::to_string(limits.query_bytes_max);
  host.config.settings["maxclients"] = std::to_string(limits.clients_max);
  host.config.settings["maxmemory-clients"] = std::to_string(limits.clients_bytes_max);
  host.config.settings["proto-max-bulk-len"] = std::to_string(limits.argument_bytes_max);
  host.config.settings["maxmemory"] = std::to_string(settings.data_bytes_max);
  host.config.settings["maxmemory-policy"] = settings.eviction_policy;
  host.size_limit = service.size_limit;
  command::ApplyLimitSettings(host);
}

command::GatewayCard OwnCard(const Settings& settings, const command::Host& host) {
  net::Address address = settings.advertised_address.value_or(
      net::Address{.host = settings.address.host, .port = host.process.port});
  if (net::IsWildcard(address)) address.host.clear();
  return {.id = host.process.run_id,
          .service = settings.sentinel_name,
          .host = address.host,
          .port = address.port,
          .started_ms = host.clock.WallMillis(),
          .is_in_cluster_mode = settings.is_in_cluster_mode};
}

// Opens the ports for clients of Redis Sentinel, and adds them to the card.
absl::Status OpenSentinelPorts(const Settings& settings, server::Ports& ports,
                               command::GatewayCard& card) {
  if (!settings.sentinel) return absl::OkStatus();
  const SentinelSettings& sentinel = *settings.sentinel;
  net::Address address = sentinel.address;
  ASSIGN_OR_RETURN(address.port,
                   ports.Listen(command::Endpoint::kSentinel, address, "--sentinel-addr"));
  spdlog::info("sentinel on {}, {} a password", net::ToText(address),
               sentinel.password.empty() ? "without" : "with");
  if (net::IsWildcard(address) || settings.advertised_address) address.host.clear();
  address = sentinel.advertised_address.value_or(address);
  card.sentinel_host = address.host;
  card.sentinel_port = address.port;
  if (!sentinel.replica_port) return absl::OkStatus();
  address = {.host = settings.address.host, .port = *sentinel.replica_port};
  ASSIGN_OR_RETURN(address.port,
                   ports.Listen(command::Endpoint::kReplica, address, "--replica-port"));
  spdlog::info("clients that read from replicas get data on {}", net::ToText(address));
  card.replica_port = sentinel.advertised_replica_port.value_or(address.port);
  return absl::OkStatus();
}

// Load balancers must stop sending new clients to a gateway that stops.
daemon::AdminPages AdminPagesOf(const Metrics& metrics, const Dashboard& dashboard,
                                const Service& service, const command::Host& host,
                                const std::atomic<bool>& is_stopping) {
  return {.metrics = [&metrics] { return daemon::ToPrometheusText(metrics); },
          .variables = [&metrics] { return metrics.ToJson(); },
          .readiness = [&service, &host, &is_stopping]() -> absl::Status {
            if (is_stopping) return UnavailableError("the gateway is stopping");
            const bool is_needed = service.serves_partly() && !host.may_be_worse_off;
            if (!is_needed) RETURN_IF_ERROR(service.readiness());
            // With full disks it can't join, but clients need it to delete keys.
            if (!host.peers.is_joining || host.peers.lacks_space) return absl::OkStatus();
            return UnavailableError("starting: the gateway has not found the others yet");
          },
          .details = [&service] { return service.watch.ToText(); },
          .variables_without_keys = [&metrics] { return metrics.ToJsonWithoutKeys(); },
          .site = [&dashboard](
                      const daemon::HttpRequest& request) { return dashboard.Answer(request); }};
}

// A browser can't open a wildcard, so the URL then names this machine.
std::string PageUrl(const net::Address& address, const Settings& settings) {
  const bool is_wildcard = net::IsWildcard(address);
  return fmt::format("{}://{}/", settings.tls ? "https" : "http",
                     net::ToText({is_wildcard ? "localhost" : address.host, address.port}));
}

// Prints the line that tells a parent process that the server is ready.
void AnnounceReady(const net::Address& address, const Service& service) {
  fmt::print("nokv-redis ready on {}, {}\n", net::ToText(address), service.ready);
  std::fflush(stdout);
}

}  // namespace

absl::Status ServeClients(const Settings& settings, const Service& service) {
  command::KeyTraffic key_traffic(
      SystemClock(), {.seed = EntropySeed(), .writes_per_second_max = settings.key_writes_max});
  command::Host host(SystemClock(), service.backend);
  if (service.db != nullptr) host.key_traffic = &key_traffic;
  DescribeTo(host, settings, service);
  server::ServerOptions options = settings.server;
  options.guard = &service.security.guard();
  options.user_store = &service.user_store;
  ASSIGN_OR_RETURN(
      const std::unique_ptr<server::Server> server,
      server::Server::Create(settings.address, options, host, service.backend,
                             [](const std::string& line) { spdlog::warn("{}", line); }));
  server->SetRdbFile(vfs::PosixFileSystem(), settings.rdb_file);
  host.config.settings["port"] = std::to_string(server->port());
  if (settings.tls) {
    host.config.settings["tls-port"] = std::to_string(server->port());
    host.config.settings["tls-auth-clients"] = "optional";
  }
  service.security.NoteListening(net::ToText({settings.address.host, server->port()}));
  command::GatewayCard card = OwnCard(settings, host);
  RETURN_IF_ERROR(OpenSentinelPorts(settings, server->ports(), card));
  host.membership.SetOwn(card);

  const Metrics metrics({.statistics = host.statistics,
                         .backend = service.backend,
                         .watch = service.watch,
                         .faults = service.faults,
                         .security = service.security,
                         .db = service.db,
                         .key_traffic = host.key_traffic,
                         .last_backup_ms = service.last_backup_ms,
                         .scrub = service.scrub,
                         .size_limit = service.size_limit,
                         .cluster_metrics = service.cluster_metrics});
  std::atomic<bool> is_stopping = false;
  std::optional<Dashboard> dashboard;
  std::unique_ptr<daemon::AdminServer> admin;
  if (settings.metrics_address) {
    net::Address address = *settings.metrics_address;
    dashboard.emplace(settings, service, host, is_stopping);
    ASSIGN_OR_RETURN(admin, daemon::AdminServer::Start(
                                address.host, address.port,
                                AdminPagesOf(metrics, *dashboard, service, host, is_stopping),
                                &service.security.guard()));
    address.port = admin->port();
    spdlog::info("dashboard page at {} and metrics on {}", PageUrl(address, settings),
                 net::ToText(address));
    service.security.NoteListening(net::ToText(address));
  }
  const std::shared_ptr<void> others = service.join ? service.join(*server, host) : nullptr;
  daemon::SetUpSignals([&server, &is_stopping] {
    is_stopping = true;
    server->Stop();
  });
  AnnounceReady({settings.address.host, server->port()}, service);
  return server->Run();
}

}  // namespace nokv::redis
