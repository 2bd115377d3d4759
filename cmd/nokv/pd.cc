#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/pd/process.h"
#include "engine/vfs/file_system.h"
#include "lib/net/grpc/log.h"
#include "lib/net/socket/resolver.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/logging.h"
#include "ops/daemon/process_setup.h"
#include "ops/daemon/security.h"
#include "ops/daemon/signals.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <absl/time/time.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

std::atomic<bool> must_end = false;

void PrintPdIsReady(const placement::Settings& settings, const placement::Summary& summary) {
  const std::string what =
      summary.member_id != 0
          ? fmt::format("cluster {:016x}, member {} at {}", summary.cluster_id, summary.member_id,
                        settings.address)
          : fmt::format("cluster {:016x} of version {}, {}, old versions kept for {}",
                        summary.cluster_id, summary.cluster_version,
                        Counted(summary.regions, "region", "regions"),
                        absl::FormatDuration(absl::Milliseconds(summary.gc_lag_ms)));
  PrintLine(fmt::format("nokv pd ready on {}: {}, data in {}", settings.listen_address, what,
                        settings.workdir));
  std::fflush(stdout);
}

absl::Status RunDriver(placement::Words words) {
  words.host_name = net::NameOfThisMachine();
  daemon::SetUpDaemon();
  RETURN_IF_ERROR(daemon::SetUpLogging(words.log_level));
  net::SendLogTo([](std::string_view line) { spdlog::debug("grpc: {}", line); });
  net::SendWarningsTo([](std::string_view line) { spdlog::warn("{}", line); });
  std::optional<config::Topology> topology;
  if (!words.config.empty()) {
    ASSIGN_OR_RETURN(topology, config::LoadFile(vfs::PosixFileSystem(), words.config));
  }
  ASSIGN_OR_RETURN(const placement::Settings settings,
                   placement::Interpret(words, topology ? &*topology : nullptr));
  daemon::SetUpSignals([] { must_end = true; });

  ASSIGN_OR_RETURN(std::unique_ptr<daemon::Security> security,
                   daemon::Security::Start(settings.tls, /*is_node=*/true));
  absl::StatusOr<std::unique_ptr<placement::Process>> process =
      placement::Process::Open(settings, std::move(security));
  if (!process.ok()) {
    return WithDaemonHint(process.status(), "each PD needs its own --workdir",
                          fmt::format("make a copy of {}, then restore the data from a checkpoint",
                                      settings.workdir));
  }
  RETURN_IF_ERROR((*process)->Start());
  const absl::Status status = (*process)->Run(
      [] { return must_end.load(); },
      [&settings](const placement::Summary& summary) { PrintPdIsReady(settings, summary); });
  spdlog::info("stopping: closing the database of PD");
  return status;
}

void AddPlaceFlags(CLI::App& command, placement::Words& words) {
  command.option_defaults()->always_capture_default();
  command
      .add_option(
          "--config", words.config,
          "Topology file of the cluster: it has the members of PD, and may have the first regions")
      ->type_name("FILE");
  command
      .add_option("--scope", words.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->type_name("SCOPE");
  command
      .add_option("--workdir", words.workdir,
                  "Directory of PD, created if missing. Default: from the topology file")
      ->type_name("DIR");
  command
      .add_option("--addr", words.addr,
                  "Address to listen on. Default: from the topology file, else 127.0.0.1:2379")
      ->type_name("HOST:PORT");
  command
      .add_option("--advertise-addr", words.advertise_addr,
                  "Address at which other members and clients reach this one. Default: from the "
                  "topology file, else --addr, with this machine's name in place of 0.0.0.0")
      ->type_name("HOST:PORT");
  command
      .add_option("--join", words.join,
                  "With an empty directory, become a member of the cluster of these PDs. All "
                  "members may get the list of all: then `nokv init` creates the cluster there")
      ->type_name("HOST:PORT,...");
  command
      .add_option("--member", words.member,
                  "Which of the members of PD in the topology file this is; the first is 1")
      ->check(CheckWhole)
      ->type_name("N");
}

void AddFlags(CLI::App& command, placement::Words& words) {
  AddPlaceFlags(command, words);
  command
      .add_option("--metrics-addr", words.metrics_addr,
                  "Address for the dashboard, /metrics, /debug/vars, /healthz and /readyz. Without "
                  "this flag they are not served")
      ->type_name("HOST:PORT");
  command
      .add_option("--advertise-metrics-addr", words.advertise_metrics_addr,
                  "Where browsers reach the dashboard, if a container or a proxy changes its "
                  "address. The log and the other members' dashboards name it")
      ->type_name("HOST:PORT");
  command
      .add_option("--cluster-id", words.cluster_id,
                  "ID of the cluster whose PD was lost. An empty directory gets this ID without "
                  "`nokv init`; any other must have it")
      ->type_name("HEX");
  daemon::AddExpectClusterFlag(command, words.expect_cluster_id);
  command.add_option("--id-start", words.id_start, "Lowest ID to give out")->check(CheckWhole);
  command.add_option("--ts-start", words.ts_start, "Lowest timestamp to give out")
      ->check(CheckWhole);
  command
      .add_option("--gc-lag", words.gc_lag,
                  "Lag of the GC safe point: keep old versions for at least this long, from 1s to "
                  "720h. Snapshots and transactions can't be older. Without this flag: 10m, but 5s "
                  "while a disk is full")
      ->type_name("TIME");
  command
      .add_option("--store-down-after", words.store_down_after,
                  "Replace the replicas of a store that has been unreachable for this long, from "
                  "5s to 720h")
      ->type_name("TIME");
  command
      .add_option("--region-size", words.region_size,
                  "Split regions that are larger than this, from 1MiB to 1TiB")
      ->type_name("BYTES");
  command
      .add_option("--split-requests", words.split_requests,
                  "Split a region for its load only above so many keys a second, from 100 on; "
                  "off: never")
      ->type_name("N");
  command
      .add_option("--merge-after", words.merge_after,
                  "Merge small regions only this long after a split, from 1s to 720h; off: never")
      ->type_name("TIME");
  command
      .add_option(
          "--scrub-interval", words.scrub_interval,
          "Interval of the scrub, which checks all files for damage; inf: never. Default: 168h")
      ->type_name("TIME");
  daemon::AddDaemonTlsFlags(command, words.tls);
  command
      .add_option("--log-level", words.log_level,
                  "Log level: trace, debug, info, warning, error or off")
      ->type_name("LEVEL");
}

}  // namespace

void AddPd(CLI::App& app, Action& chosen) {
  const auto words = std::make_shared<placement::Words>();
  CLI::App& command = AddBareCommand(
      app,
      {.name = "pd",
       .description = "Run the placement driver (PD) of a cluster, which knows the "
                      "regions and gives out timestamps. A new cluster needs `nokv init`",
       .example = "nokv pd --workdir pd --addr 127.0.0.1:2379\n"
                  "  nokv pd --workdir pd-2 --addr 127.0.0.1:2380 --join 127.0.0.1:2379\n"
                  "  nokv pd --config deploy/raft_config.example.json"},
      [words, &chosen] { chosen = [words] { return RunDriver(*words); }; });
  AddFlags(command, *words);
}

}  // namespace nokv::cli
