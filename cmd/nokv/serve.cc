#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/serve/process.h"
#include "engine/vfs/file_system.h"
#include "lib/net/grpc/log.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/logging.h"
#include "ops/daemon/process_setup.h"
#include "ops/daemon/security.h"
#include "ops/daemon/signals.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <spdlog/spdlog.h>

#include <atomic>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

std::atomic<bool> is_stopping = false;

bool ShouldStop() { return is_stopping; }

absl::Status Serve(const serve::Words& words) {
  daemon::SetUpDaemon();
  RETURN_IF_ERROR(daemon::SetUpLogging(words.log_level));
  net::SendLogTo([](std::string_view line) { spdlog::debug("grpc: {}", line); });
  net::SendWarningsTo([](std::string_view line) { spdlog::warn("{}", line); });
  std::optional<config::Topology> topology;
  if (!words.config.empty()) {
    ASSIGN_OR_RETURN(topology, config::LoadFile(vfs::PosixFileSystem(), words.config));
  }
  ASSIGN_OR_RETURN(const serve::Settings settings,
                   serve::Interpret(words, topology ? &*topology : nullptr));
  daemon::SetUpSignals([] { is_stopping = true; });

  ASSIGN_OR_RETURN(std::unique_ptr<daemon::Security> security,
                   daemon::Security::Start(settings.tls, /*is_node=*/true));
  absl::StatusOr<std::unique_ptr<serve::Process>> process =
      serve::Process::Open(settings, std::move(security), ShouldStop);
  if (absl::IsCancelled(process.status())) return absl::OkStatus();
  if (!process.ok()) {
    return WithDaemonHint(
        process.status(), "each store needs its own --workdir",
        fmt::format("make a copy of {}; the data of its regions is also on the other stores",
                    settings.workdir));
  }
  const serve::Summary summary = (*process)->summary();
  const std::string what = fmt::format(
      "store {} of cluster {:016x}, {}, data in {}", summary.store_id, summary.cluster_id,
      Counted(summary.regions, "region", "regions"), settings.workdir);
  if (settings.is_bootstrap_only) {
    PrintLine(what);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR((*process)->Start());
  PrintLine(fmt::format("nokv serve ready on {}: {}, recovered in {:.2f} s, up to {} of Raft log",
                        settings.listen_address, what, summary.recovery_seconds,
                        HumanBytes(summary.raft_log_bytes_max)));
  std::fflush(stdout);
  const absl::Status status = (*process)->Run(ShouldStop);
  spdlog::info("stopping: closing the database of the store");
  return status;
}

void AddTimesAndLimits(CLI::App& command, serve::Words& words) {
  command
      .add_option("--raft-tick-interval", words.tick_interval,
                  "Length of a tick, Raft's unit of time")
      ->type_name("TIME");
  command.add_option("--election-tick", words.election_ticks,
                     "Ticks without a leader before an election");
  command.add_option("--heartbeat-tick", words.heartbeat_ticks,
                     "Ticks between the heartbeats of a leader");
  command
      .add_option("--memory", words.memory,
                  "Memory for write buffers and caches. Default: 512MiB, or half of the machine's "
                  "memory if that is less")
      ->type_name("BYTES");
  command
      .add_option("--threads", words.threads,
                  "Threads that serve requests, at most 32. Default: the CPUs that the cgroup and "
                  "the affinity allow, at most 16")
      ->default_str("")
      ->check(CheckWhole)
      ->type_name("N");
  command
      .add_option("--raft-log-bytes-max", words.raft_log_bytes_max,
                  "Size of the Raft log to keep for stores that are down. A store that misses more "
                  "needs Raft snapshots. Default: 10 % of the free space, from 1GiB to 16GiB")
      ->type_name("BYTES");
  command
      .add_option("--compare-interval", words.compare_interval,
                  "Interval of the consistency check of a region that was written to; inf: never")
      ->type_name("TIME");
  command
      .add_option("--scrub-interval", words.scrub_interval,
                  "Interval of the scrub, which checks all files for damage; inf: never. Default: "
                  "168h, or a --compare-interval below 24h")
      ->type_name("TIME");
  command
      .add_option("--sleep-after", words.sleep_after,
                  "Time without requests after which a region hibernates and stops its heartbeats; "
                  "inf: never")
      ->type_name("TIME");
  command
      .add_option("--key-writes-max", words.key_writes_max,
                  "Refuse the writes to a key that exceed so many a second. 0 for no limit")
      ->check(CheckWhole)
      ->type_name("N");
  command.add_flag(
      "--lease-reads", words.lease_reads,
      "Use leader leases for reads instead of ReadIndex. Reads are faster, but rely on the rates "
      "of the clocks, and an election after a crash takes about a second. Give it to all stores");
}

void AddFlags(CLI::App& command, serve::Words& words) {
  command.option_defaults()->always_capture_default();
  command
      .add_option("--config", words.config,
                  "Topology file of the cluster: it has the addresses of the placement driver (PD) "
                  "and the stores, and may have the first regions")
      ->type_name("FILE");
  command
      .add_option("--scope", words.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->type_name("SCOPE");
  command
      .add_option("--store-id", words.store_id,
                  "ID of this store, needed with --config. It must never change. Default: the ID "
                  "in the directory, or a new one from PD")
      ->default_str("")
      ->check(CheckWhole)
      ->check([](const std::string& text) {
        const bool is_zero = text.find_first_not_of('0') == std::string::npos;
        return is_zero ? fmt::format("\"{}\" is no ID: IDs begin at 1", text) : std::string();
      })
      ->type_name("ID");
  command
      .add_option("--workdir", words.workdir,
                  "Directory of the store, created if missing. Default: from the topology file")
      ->type_name("DIR");
  command
      .add_option("--addr", words.addr,
                  "Address to listen on. Default: from the topology file, else 127.0.0.1:20160")
      ->type_name("HOST:PORT");
  command
      .add_option(
          "--advertise-addr", words.advertise_addr,
          "Address at which others reach this store. Default: from the topology file, else --addr")
      ->type_name("HOST:PORT");
  command
      .add_option("--zone", words.zone,
                  "Name of the zone where this store runs, for example of the data centre. PD gets "
                  "this name, --rack and --host-name. Default: not known")
      ->type_name("NAME");
  command
      .add_option("--rack", words.rack,
                  "Name of the rack where this store runs, unique in its zone. Default: not known")
      ->type_name("NAME");
  command
      .add_option("--host-name", words.host_name,
                  "Name of the machine on which this store runs, the same for all its stores. "
                  "Default: the system's host name")
      ->type_name("NAME");
  command
      .add_option("--pd-addr", words.pd_addr,
                  "Addresses of members of PD. Default: from the topology file")
      ->type_name("HOST:PORT[,...]");
  command.add_option("--pd-timeout", words.pd_timeout, "Timeout for a call to PD")
      ->type_name("TIME");
  command
      .add_option("--peer", words.peers,
                  "Address of another store, used until PD sends a newer one. Can be repeated")
      ->default_str("")
      ->type_name("ID=HOST:PORT");
  AddTimesAndLimits(command, words);
  command
      .add_option("--metrics-addr", words.metrics_addr,
                  "Address for /metrics, /debug/vars, /healthz and /readyz. Without this flag they "
                  "are not served")
      ->type_name("HOST:PORT");
  command.add_flag("--bootstrap-only", words.is_bootstrap_only,
                   "Create the directory and its first regions, then exit");
  command
      .add_option("--log-level", words.log_level,
                  "Log level: trace, debug, info, warning, error or off")
      ->type_name("LEVEL");
}

}  // namespace

void AddServe(CLI::App& app, Action& chosen) {
  const auto words = std::make_shared<serve::Words>();
  CLI::App& command = AddBareCommand(
      app,
      {.name = "serve",
       .description = "Run a store of a cluster",
       .example = "nokv serve --pd-addr 127.0.0.1:2379 --addr 127.0.0.1:20170 --workdir store-1\n"
                  "  nokv serve --config deploy/raft_config.example.json --store-id 1"},
      [words, &chosen] { chosen = [words] { return Serve(*words); }; });
  AddFlags(command, *words);
  daemon::AddExpectClusterFlag(command, words->expect_cluster_id);
  daemon::AddDaemonTlsFlags(command, words->tls);
}

}  // namespace nokv::cli
