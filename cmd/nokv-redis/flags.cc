#include "cmd/nokv-redis/flags.h"

#include "cmd/nokv-redis/modes.h"
#include "engine/base/machine_memory.h"
#include "engine/vfs/file_system.h"
#include "gateway/command/host/limit_settings.h"
#include "gateway/server/memory_plan.h"
#include "lib/hot/write_limit.h"
#include "lib/net/socket/listener.h"
#include "lib/net/socket/resolver.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/memory_limit.h"
#include "ops/daemon/password_source.h"
#include "ops/daemon/scrub.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

namespace nokv::redis {
namespace {

constexpr uint64_t kMemoryBytes = 512 << 20;
constexpr uint64_t kMemoryBytesMin = 64 << 10;  // The engine's minimum.
constexpr size_t kSentinelNameBytesMax = 200;

// The values of the flags as they were typed.
struct Words {
  std::string workdir = "./nokv-data";
  std::string rdb_file;
  std::string address = "127.0.0.1:6380";
  std::string advertised_address;
  std::string sentinel_name = "nokv";
  std::string sentinel_address;
  std::string advertised_sentinel_address;
  std::string sentinel_password;
  std::string sentinel_password_file;
  std::optional<uint16_t> replica_port;
  std::optional<uint16_t> advertised_replica_port;
  std::string metrics_address;
  std::string durability = "L2";
  std::string memory;
  std::string maxmemory = "0";
  std::string maxmemory_policy = "noeviction";
  std::string scrub_interval;
  std::string password;
  std::string password_file;
  daemon::TlsFlags tls;
  std::string log_level = "info";
  size_t clients_max = 10'000;
  uint64_t key_writes_max = 0;
  bool is_in_cluster_mode = false;
  bool is_insecure = false;
  bool avoids_io_uring = false;

  // Flags for a cluster.
  std::string config;
  std::string pd_address;
  std::string expect_cluster_id;
  std::string scope = "host";
  std::string timeout = "2.4s";
};

constexpr std::array kEmbeddedFlags = {"--workdir", "--durability", "--key-writes-max",
                                       "--scrub-interval"};
constexpr std::array kClusterFlags = {"--scope", "--timeout", "--replica-port",
                                      daemon::kExpectClusterFlag};

// Adds the flags for a cluster. The second name of a flag is the one that it had in an earlier
// program, written in Go.
void DescribeCluster(CLI::App& app, Words& words) {
  app.add_option("--config,--raft-config", words.config,
                 "Serve the cluster in this topology file, instead of an embedded database")
      ->type_name("FILE");
  app.add_option(
         "--pd-addr", words.pd_address,
         "Serve the cluster of the placement driver (PD) at one of these addresses; "
         "replaces those in --config. Default without --config and --workdir: $NOKV_PD_ADDR")
      ->type_name("HOST:PORT[,...]");
  daemon::AddExpectClusterFlag(app, words.expect_cluster_id);
  app.add_option("--scope,--addr-scope", words.scope,
                 "Which addresses of the topology file to use: host or docker")
      ->type_name("SCOPE")
      ->check(CLI::IsMember({"host", "docker"}));
  app.add_option("--timeout", words.timeout,
                 "With a cluster: a command that takes longer fails with an error")
      ->type_name("TIME");
}

// Adds the flags for clients of Redis Sentinel and Redis Cluster.
void DescribeDiscovery(CLI::App& app, Words& words) {
  app.add_option("--advertise-addr", words.advertised_address,
                 "Address at which clients reach this gateway, for the replies to SENTINEL and "
                 "CLUSTER. Default: --addr. For 0.0.0.0 it is the address from which PD is "
                 "reached, or without a remote PD the one that the client has used")
      ->type_name("HOST:PORT");
  app.add_option("--sentinel-name", words.sentinel_name,
                 "Name of the master that clients of Redis Sentinel ask for")
      ->type_name("NAME");
  CLI::Option* const sentinel =
      app.add_option("--sentinel-addr", words.sentinel_address,
                     "Address of a port that behaves as Redis Sentinel, and has no access to data")
          ->type_name("HOST:PORT");
  app.add_option("--advertise-sentinel-addr", words.advertised_sentinel_address,
                 "Address at which clients reach that port. Default: --sentinel-addr, with the "
                 "host of --advertise-addr")
      ->type_name("HOST:PORT")
      ->needs(sentinel);
  CLI::Option* const file =
      app.add_option("--sentinel-pass-file", words.sentinel_password_file,
                     "File with the password of that port. Users of the database can authenticate "
                     "too. Default: the port is open to all")
          ->type_name("FILE")
          ->envname("NOKV_SENTINEL_PASS_FILE")
          ->needs(sentinel);
  app.add_option("--sentinel-pass", words.sentinel_password,
                 "That password itself. Other users of the machine can see a command line")
      ->type_name("TEXT")
      ->envname("NOKV_SENTINEL_PASS")
      ->needs(sentinel)
      ->excludes(file);
  CLI::Option* const replica =
      app.add_option(
             "--replica-port", words.replica_port,
             "With a cluster: a second port for data on the host of --addr, which sentinels name "
             "as a replica. Default: a free port, or none with --advertise-addr")
          ->type_name("PORT")
          ->needs(sentinel);
  app.add_option("--advertise-replica-port", words.advertised_replica_port,
                 "Port at which clients reach --replica-port")
      ->type_name("PORT")
      ->check(CLI::Range(1, UINT16_MAX))
      ->needs(replica);
  app.add_flag("--cluster-mode", words.is_in_cluster_mode,
               "Appear as a node of Redis Cluster. Clients must then send SCAN, KEYS and DBSIZE "
               "to each gateway");
}

void DescribeLimit(CLI::App& app, Words& words) {
  app.add_option("--maxmemory", words.maxmemory,
                 "Limit for the data of an embedded database. The data is on disk, so the limit "
                 "may exceed --memory. 0 for no limit")
      ->type_name("BYTES")
      ->envname("NOKV_MAXMEMORY");
  app.add_option(
         "--maxmemory-policy", words.maxmemory_policy,
         "Keys to evict at that limit: allkeys-lru, allkeys-lfu, allkeys-random, volatile-lru, "
         "volatile-lfu, volatile-random or volatile-ttl. With noeviction, writes fail instead")
      ->type_name("POLICY")
      ->envname("NOKV_MAXMEMORY_POLICY");
}

void DescribeSecurity(CLI::App& app, Words& words) {
  app.add_option("--requirepass-file", words.password_file,
                 "File with the password that clients must send with AUTH")
      ->type_name("FILE")
      ->envname("NOKV_REQUIREPASS_FILE");
  app.add_option("--requirepass", words.password,
                 "That password itself. Other users of the machine can see a command line")
      ->type_name("TEXT")
      ->envname("NOKV_REQUIREPASS");
  app.add_flag("--insecure", words.is_insecure,
               "Accept clients from other machines without a password");
  daemon::AddDaemonTlsFlags(app, words.tls);
  daemon::AddRedisTlsFlags(app, words.tls);
}

void Describe(CLI::App& app, Words& words) {
  app.set_help_flag("--help,-h", "Print this help and exit");
  app.set_version_flag("--version", "nokv-redis " NOKV_VERSION);
  app.option_defaults()->always_capture_default();
  app.add_option("--workdir", words.workdir, "Directory of the database, created if missing")
      ->type_name("DIR");
  app.add_option(
         "--rdb-file", words.rdb_file,
         "File that SAVE and BGSAVE write. Default: dump.rdb in --workdir, or with a cluster "
         "in the current directory")
      ->type_name("PATH");
  app.add_option("--addr", words.address, "Address for Redis clients")->type_name("HOST:PORT");
  DescribeDiscovery(app, words);
  app.add_option("--durability", words.durability,
                 "L2: acknowledged writes survive a power loss. L1: writes don't wait for the "
                 "disk, and a power loss can take those of the last second")
      ->type_name("L1|L2");
  app.add_option("--memory", words.memory,
                 "Memory for write buffers and caches. Default: 512MiB, or half of the machine's "
                 "memory if that is less. With a cluster: memory of the whole gateway. Default: "
                 "that of the machine or container")
      ->type_name("BYTES");
  app.add_option(
         "--scrub-interval", words.scrub_interval,
         "Interval of the scrub, which checks all files for damage; inf: never. Default: 168h")
      ->type_name("TIME");
  DescribeLimit(app, words);
  DescribeSecurity(app, words);
  app.add_flag("--no-io-uring", words.avoids_io_uring,
               "Use one system call for each read and write of a socket");
  app.add_option("--maxclients", words.clients_max, "Largest number of clients at the same time")
      ->type_name("N")
      ->check(CLI::Range(1, 1'000'000));
  app.add_option("--key-writes-max", words.key_writes_max,
                 "Refuse the writes to a key that exceed so many a second. 0 for no limit")
      ->type_name("N")
      ->check(CLI::Range(0, static_cast<int>(hot::WriteLimit::kWritesPerSecondMax)));
  app.add_option("--metrics-addr", words.metrics_address,
                 "Address for the dashboard, /metrics, /debug/vars, /healthz and /readyz. Without "
                 "this flag they are not served")
      ->type_name("HOST:PORT");
  app.add_option("--log-level", words.log_level,
                 "Log level: trace, debug, info, warning, error or off")
      ->type_name("LEVEL");
  if (kHasCluster) DescribeCluster(app, words);
  app.footer(
      "Example: nokv-redis --workdir /var/lib/nokv --metrics-addr 127.0.0.1:9100\n"
      "Exit codes: 0 stopped by a signal, 1 failure, 2 invalid command line.");
}

// Replaces a name by one of its IP addresses on this machine, with IPv4 first. So the check for a
// password, the listener and the other gateways all see the same address.
absl::StatusOr<net::Address> AddressOf(std::string_view flag, const std::string& text) {
  const auto refusal = [&](const absl::Status& why) {
    return InvalidArgumentError("{} \"{}\": {}; write an address such as 127.0.0.1:6380", flag,
                                text, StdView(why.message()));
  };
  const absl::StatusOr<net::Address> address = net::ParseListenAddress(text);
  if (!address.ok()) return refusal(address.status());
  const auto ips = net::LookUpIps(address->host == "localhost" ? "127.0.0.1" : address->host);
  if (!ips.ok()) return refusal(ips.status());
  const auto rank = [](const std::string& ip) {
    return std::pair(net::TryToBind({.host = ip}) != 0, net::IsIpv6(ip));
  };
  const auto is_better = [&](const auto& a, const auto& b) { return rank(a) < rank(b); };
  return net::Address{*std::min_element(ips->begin(), ips->end(), is_better), address->port};
}

// Returns the settings of the cluster, or nullopt for an embedded database. Returns an error if
// flags of the other mode were given.
absl::StatusOr<std::optional<ClusterSettings>> ClusterOf(const CLI::App& app, const Words& words) {
  const auto was_given = [&app](const char* flag) {
    const CLI::Option* const option = app.get_option_no_throw(flag);
    return option != nullptr && option->count() > 0;
  };
  const bool is_named = was_given("--config") || was_given("--pd-addr");
  const bool uses_variable = !is_named && !was_given("--workdir");
  const std::string pd_address =
      uses_variable ? daemon::Variable("NOKV_PD_ADDR") : words.pd_address;
  if (words.config.empty() && pd_address.empty()) {
    if (is_named) return InvalidArgumentError("--config or --pd-addr is empty: name the cluster");
    for (const char* const flag : kClusterFlags) {
      if (!was_given(flag)) continue;
      return InvalidArgumentError("{} works only with a cluster: add --config or --pd-addr", flag);
    }
    return std::nullopt;
  }
  if (!kHasCluster) {
    return InvalidArgumentError(
        "NOKV_PD_ADDR is set, but this build serves no clusters: add --workdir");
  }
  for (const char* const flag : kEmbeddedFlags) {
    if (!was_given(flag)) continue;
    return InvalidArgumentError(
        "{} works only with an embedded database: remove it, or {}", flag,
        uses_variable ? "add --workdir to override NOKV_PD_ADDR" : "remove --config and --pd-addr");
  }
  ClusterSettings cluster;
  if (!words.config.empty()) {
    absl::StatusOr<ClusterSettings> read = ReadTopology(words.config, words.scope);
    if (!read.ok() && pd_address.empty()) return read.status();
    cluster = read.ok() ? *std::move(read) : ClusterSettings{.topology_error = read.status()};
  }
  if (!pd_address.empty()) {
    RETURN_IF_ERROR(
        net::CheckAddressList(uses_variable ? "NOKV_PD_ADDR" : "--pd-addr", pd_address));
    cluster.pd_address = pd_address;
  }
  if (!absl::ParseDuration(AbslView(words.timeout), &cluster.command_timeout) ||
      cluster.command_timeout < absl::Milliseconds(1) || cluster.command_timeout > absl::Hours(1)) {
    return InvalidArgumentError("--timeout {} is not a time such as 500ms or 2.4s, or is above 1h",
                                words.timeout);
  }
  ASSIGN_OR_RETURN(cluster.expected_cluster_id,
                   daemon::ParseClusterId(daemon::kExpectClusterFlag, words.expect_cluster_id));
  return cluster;
}

absl::StatusOr<std::optional<net::Address>> AdvertisedAddressOf(std::string_view flag,
                                                                const std::string& text) {
  if (text.empty()) return std::nullopt;
  const absl::StatusOr<net::Address> address = net::ParseAddress(text);
  if (address.ok() && !net::IsWildcard(*address)) return *address;
  return InvalidArgumentError(
      "{} {}: {}", flag, text,
      address.ok() ? "no client can connect to this address" : StdView(address.status().message()));
}

absl::Status ReadSentinel(const Words& words, Settings& settings) {
  SentinelSettings sentinel{.password = words.sentinel_password,
                            .replica_port = words.replica_port,
                            .advertised_replica_port = words.advertised_replica_port};
  ASSIGN_OR_RETURN(sentinel.address, AddressOf("--sentinel-addr", words.sentinel_address));
  ASSIGN_OR_RETURN(
      sentinel.advertised_address,
      AdvertisedAddressOf("--advertise-sentinel-addr", words.advertised_sentinel_address));
  // Behind an advertised address, clients probably can't reach a port that nobody has published.
  if (settings.cluster && !settings.advertised_address) {
    sentinel.replica_port = words.replica_port.value_or(0);
  }
  if (!words.sentinel_password_file.empty()) {
    ASSIGN_OR_RETURN(const auto read,
                     daemon::ReadPasswordToSet({.file = words.sentinel_password_file}));
    RETURN_IF_ERROR(read.value().flaw);
    sentinel.password = read.value().text;
  }
  settings.sentinel = std::move(sentinel);
  return absl::OkStatus();
}

absl::Status ReadDiscovery(const Words& words, Settings& settings) {
  // Spaces separate the parts of `+switch-master`.
  const std::string& name = words.sentinel_name;
  if (name.empty() || name.size() > kSentinelNameBytesMax ||
      std::any_of(name.begin(), name.end(), [](unsigned char byte) { return byte <= ' '; })) {
    return InvalidArgumentError("--sentinel-name must be one word of up to {} bytes, such as nokv",
                                kSentinelNameBytesMax);
  }
  settings.sentinel_name = name;
  settings.is_in_cluster_mode = words.is_in_cluster_mode;
  ASSIGN_OR_RETURN(settings.advertised_address,
                   AdvertisedAddressOf("--advertise-addr", words.advertised_address));
  return words.sentinel_address.empty() ? absl::OkStatus() : ReadSentinel(words, settings);
}

absl::StatusOr<std::string> RdbFileOf(const CLI::App& app, const Words& words, bool is_cluster) {
  const vfs::FileSystem& files = vfs::PosixFileSystem();
  const bool is_chosen = app.count("--rdb-file") > 0;
  std::string path = is_cluster ? "dump.rdb" : vfs::JoinPath(words.workdir, "dump.rdb");
  if (is_chosen) path = words.rdb_file;
  if (is_chosen && (path.empty() || path.ends_with('/') || files.List(path).ok())) {
    return InvalidArgumentError("--rdb-file must name a file, such as /var/backups/dump.rdb");
  }
  const std::string directory(vfs::DirectoryOf(path));
  const bool is_created =
      !is_cluster && vfs::JoinPath(directory, "") == vfs::JoinPath(words.workdir, "");
  if (is_chosen && !is_created && !files.Exists(directory)) {
    return InvalidArgumentError("--rdb-file {}: create the directory {} first", path, directory);
  }
  return files.AbsolutePath(
      path.substr(path.starts_with("./") ? path.find_first_not_of('/', 1) : 0));
}

absl::Status ReadLimit(const Words& words, Settings& settings) {
  const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(words.maxmemory);
  if (!bytes.ok()) return InvalidArgumentError("--maxmemory {}", StdView(bytes.status().message()));
  const auto policy = command::ParseEvictionPolicy(words.maxmemory_policy);
  if (!policy.ok()) {
    return InvalidArgumentError("--maxmemory-policy {}: {}", words.maxmemory_policy,
                                StdView(policy.status().message()));
  }
  if (settings.cluster && (*bytes != 0 || policy->order != backend::EvictionOrder::kNone)) {
    return InvalidArgumentError("remove --maxmemory and --maxmemory-policy; {}",
                                command::kWhyClustersDontEvict);
  }
  settings.data_bytes_max = *bytes;
  settings.eviction_policy = policy->name;
  return absl::OkStatus();
}

void FitLimitsTo(uint64_t memory_limit, Settings& settings) {
  const server::MemoryPlan plan = server::PlanMemory(
      {.limit_bytes = memory_limit, .backend_bytes = settings.memory_bytes}, settings.server);
  settings.server = plan.server;
  settings.command_limits = plan.commands;
  settings.script_bytes_max = plan.script_bytes_max;
  settings.transactions_max = plan.transactions_max;
}

// Clients may depend on a password with a flaw, so only a new database refuses it.
absl::StatusOr<std::string> RequiredPassword(const std::string& file, const Settings& settings) {
  ASSIGN_OR_RETURN(const auto read, daemon::ReadPasswordToSet({.file = file}));
  const daemon::PasswordToSet& password = read.value();
  if (password.flaw.ok()) return password.text;
  const auto names = vfs::PosixFileSystem().List(settings.workdir);
  if (!settings.cluster && (!names.ok() || names->empty())) return password.flaw;
  fmt::print(stderr, "nokv-redis: warning: {}. Until then, clients must send it as it is\n",
             StdView(password.flaw.message()));
  return password.text;
}

absl::Status ReadSecurity(const Words& words, Settings& settings) {
  if (!words.password_file.empty()) {
    if (!words.password.empty()) {
      return InvalidArgumentError(
          "there are two passwords: remove --requirepass-file, or --requirepass and "
          "NOKV_REQUIREPASS");
    }
    ASSIGN_OR_RETURN(settings.password, RequiredPassword(words.password_file, settings));
  }
  ASSIGN_OR_RETURN(settings.tls,
                   daemon::DaemonTlsSettings(
                       words.tls, settings.cluster ? settings.cluster->tls : std::nullopt));
  if (net::IsLoopbackIp(settings.address.host) || !settings.password.empty() || words.is_insecure) {
    return absl::OkStatus();
  }
  // The stored users may protect the port. They are known only later, and can change.
  settings.server.needs_password_for_others = true;
  if (settings.tls) return absl::OkStatus();
  return InvalidArgumentError(
      "--addr {} accepts clients from other machines, but there is no password: add "
      "--requirepass-file, or TLS and users (docs/operate/security.md), or --insecure to allow "
      "this",
      words.address);
}

absl::StatusOr<Settings> Interpret(const CLI::App& app, const Words& words) {
  Settings settings{
      .cluster = std::nullopt,
      .workdir = words.workdir,
      .address = {},
      .metrics_address = std::nullopt,
      .password = words.password,
      .server = {.clients_max = words.clients_max, .uses_io_uring = !words.avoids_io_uring},
      .log_level = words.log_level,
      .key_writes_max = words.key_writes_max};
  if (words.workdir.empty()) {
    return InvalidArgumentError("--workdir is empty: add the directory of the database");
  }
  ASSIGN_OR_RETURN(settings.cluster, ClusterOf(app, words));
  ASSIGN_OR_RETURN(settings.rdb_file, RdbFileOf(app, words, settings.cluster.has_value()));
  ASSIGN_OR_RETURN(settings.address, AddressOf("--addr", words.address));
  RETURN_IF_ERROR(ReadDiscovery(words, settings));
  uint64_t memory_limit = MemoryLimitBytes();
  ASSIGN_OR_RETURN(settings.memory_bytes, daemon::MemoryOf({.text = words.memory,
                                                            .default_bytes = kMemoryBytes,
                                                            .min_bytes = kMemoryBytesMin},
                                                           memory_limit));
  if (settings.cluster && !words.memory.empty()) {
    // Without an engine, the flag stands for the whole process, like the limit of a container.
    memory_limit = std::exchange(settings.memory_bytes, settings.memory_bytes / 2);
  }
  FitLimitsTo(memory_limit, settings);
  RETURN_IF_ERROR(ReadLimit(words, settings));
  if (!words.metrics_address.empty()) {
    ASSIGN_OR_RETURN(settings.metrics_address, AddressOf("--metrics-addr", words.metrics_address));
  }
  if (words.durability == "L1") {
    settings.durability = Durability::kProcess;
  } else if (words.durability != "L2") {
    return InvalidArgumentError("--durability {} is neither L1 nor L2", words.durability);
  }
  ASSIGN_OR_RETURN(settings.scrub_interval, daemon::ScrubIntervalOf(words.scrub_interval));
  RETURN_IF_ERROR(ReadSecurity(words, settings));
  return settings;
}

}  // namespace

CommandLine ReadCommandLine(int argc, char** argv) {
  CLI::App app(kHasCluster ? "Serves an embedded NoKV database, or a NoKV cluster, to Redis clients"
                           : "Serves an embedded NoKV database to Redis clients",
               "nokv-redis");
  Words words;
  Describe(app, words);
  if (const std::optional<int> code = daemon::Parse(app, argc, argv)) {
    return {.settings = {}, .exit_code = code};
  }
  absl::StatusOr<Settings> settings = Interpret(app, words);
  if (!settings.ok()) {
    fmt::print(stderr, "nokv-redis: {}\n", StdView(settings.status().message()));
    return {.settings = {}, .exit_code = daemon::kExitUsage};
  }
  return {.settings = *std::move(settings), .exit_code = std::nullopt};
}

}  // namespace nokv::redis
