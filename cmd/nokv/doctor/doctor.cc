// The command line of `nokv doctor`.
#include "cmd/nokv/command.h"
#include "cmd/nokv/doctor/examination.h"
#include "cmd/nokv/doctor/observe.h"
#include "cmd/nokv/doctor/report.h"
#include "cmd/nokv/layout.h"
#include "lib/net/socket/resolver.h"
#include "ops/daemon/password_source.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>

#include <cstdio>

namespace nokv::cli {
namespace {

struct DoctorFlags : CommonFlags {
  doctor::Words words;
};

// Errors of the daemons' settings quote flags as they were typed.
absl::Status WithPrintableMessage(const absl::Status& status) {
  std::string message;
  for (const char byte : status.message()) {
    message += byte == '\n' || byte == '\\' ? std::string(1, byte) : Escape({&byte, 1});
  }
  return {status.code(), message};
}

absl::StatusOr<doctor::Plan> DoctorsPlan(doctor::Words words) {
  words.host_name = net::NameOfThisMachine();
  if (words.program == "redis" && words.config.empty() && words.pd_addr.empty() && !words.workdir) {
    words.pd_addr = daemon::Variable("NOKV_PD_ADDR");  // As nokv-redis does.
  }
  if (words.config.empty()) return doctor::PlanOf(words, nullptr);
  ASSIGN_OR_RETURN(const absl::Duration timeout, doctor::TimeoutOf(words));
  RETURN_IF_ERROR(doctor::CheckFileAnswers(words.config, timeout));
  ASSIGN_OR_RETURN(const config::Topology topology,
                   config::LoadFile(vfs::PosixFileSystem(), words.config));
  return doctor::PlanOf(words, &topology);
}

absl::Status RunDoctor(const DoctorFlags& flags) {
  const absl::StatusOr<doctor::Plan> plan = DoctorsPlan(flags.words);
  if (!plan.ok()) return WithPrintableMessage(plan.status());
  const auto on_line = [&flags](const doctor::Line& line) {
    if (flags.json) return;
    Print(doctor::LineText(line));
    std::fflush(stdout);
  };
  const auto on_waiting = [&plan](const std::string& what) {
    const std::string text = fmt::format("waiting for {}, up to {} for each answer\n", Escape(what),
                                         absl::FormatDuration(plan->timeout));
    std::fputs(text.c_str(), stderr);
  };
  const doctor::Lines lines =
      doctor::Examine(*plan, {.on_line = on_line, .on_waiting = on_waiting});
  if (flags.json) PrintLine(doctor::ReportJson(lines));
  std::fflush(stdout);
  if (doctor::HasProblem(lines)) return FailedPreconditionError("{}", doctor::SummaryText(lines));
  if (!flags.json) PrintLine(doctor::SummaryText(lines));
  return absl::OkStatus();
}

void AddDoctorsClusterFlags(CLI::App& command, doctor::Words& words) {
  command.add_option("--config,--raft-config", words.config, "Topology file of the cluster")
      ->type_name("FILE");
  command
      .add_option("--scope,--addr-scope", words.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("SCOPE");
  command.add_option("--store-id", words.store_id, "Check for this store")
      ->check(CheckWhole)
      ->type_name("ID");
  command.add_option("--member", words.member, "Check for this member of PD in the topology file")
      ->check(CheckWhole)
      ->type_name("N");
  command.add_option("--pd-addr", words.pd_addr, "Addresses of members of PD")
      ->type_name("HOST:PORT[,...]");
  command.add_option("--join", words.join, "Members that a new member of PD would join")
      ->type_name("HOST:PORT,...");
  command.add_option("--peer", words.peers, "Address of another store. Can be repeated")
      ->type_name("ID=HOST:PORT");
}

void AddDoctorsFlags(CLI::App& command, doctor::Words& words) {
  command
      .add_option("program", words.program,
                  "The program that will get the flags: serve, pd or redis. Its defaults apply, "
                  "and its flags that no check needs are ignored")
      ->check(CLI::IsMember({"serve", "pd", "redis"}))
      ->type_name("");
  command
      .add_option("--workdir", words.workdir,
                  "Directory of the data. Default: the program's, else the current directory")
      ->type_name("DIR");
  command.add_option("--addr", words.addr, "Address to listen on")->type_name("HOST:PORT");
  command.add_option("--advertise-addr", words.advertise_addr, "Address that others will call")
      ->type_name("HOST:PORT");
  command.add_option("--metrics-addr", words.metrics_addr, "Address for the metrics")
      ->type_name("HOST:PORT");
  command.add_option("--sentinel-addr", words.sentinel_addr, "Address of nokv-redis's sentinel")
      ->type_name("HOST:PORT");
  command.add_option("--memory", words.memory, "Memory for write buffers and caches")
      ->type_name("BYTES");
  command.add_option("--maxclients", words.clients_max, "Largest number of clients of nokv-redis")
      ->check(CLI::Range(1, 1'000'000))
      ->type_name("N");
  AddDoctorsClusterFlags(command, words);
  command.add_option("--timeout", words.timeout, "Timeout for a reply from a disk or a peer")
      ->capture_default_str()
      ->type_name("TIME");
  daemon::AddDaemonTlsFlags(command, words.tls);
  daemon::AddRedisTlsFlags(command, words.tls);
}

// Lets users paste a daemon's whole command line. The help doesn't list these flags.
void IgnoreOtherDaemonFlags(const CLI::App& app, CLI::App& command) {
  const auto ignore = [&command](const std::string& flag, bool has_value) {
    if (command.get_option_no_throw(flag) != nullptr) return;
    CLI::Option* const option = has_value ? command.add_option(flag) : command.add_flag(flag);
    option->group("")->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  };
  for (const CLI::App* other : app.get_subcommands(nullptr)) {
    if (other->get_name() != "serve" && other->get_name() != "pd") continue;
    for (const CLI::Option* option : other->get_options()) {
      for (const std::string& name : option->get_lnames()) {
        ignore("--" + name, option->get_items_expected_max() > 0);
      }
    }
  }
  // nokv-redis is another program. The integration test compares this list with its help.
  for (const char* flag :
       {"--durability", "--key-writes-max", "--maxmemory", "--maxmemory-policy", "--log-level",
        "--rdb-file", "--requirepass", "--requirepass-file", "--sentinel-name", "--sentinel-pass",
        "--sentinel-pass-file", "--advertise-sentinel-addr", "--replica-port",
        "--advertise-replica-port"}) {
    ignore(flag, /*has_value=*/true);
  }
  for (const char* flag : {"--cluster-mode", "--insecure", "--no-io-uring"}) {
    ignore(flag, /*has_value=*/false);
  }
}

}  // namespace

void AddDoctor(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<DoctorFlags>();
  CLI::App& command = AddBareCommand(
      app,
      {.name = "doctor",
       .description = "Check this machine before a start: disk, limits, clock, ports, "
                      "certificates, PD and stores. The exit code is 1 if there are problems",
       .example = "nokv doctor --workdir /var/lib/nokv\n"
                  "  nokv doctor serve --config topology.json --store-id 1\n"
                  "  nokv doctor redis --workdir data --addr 127.0.0.1:6380"},
      [flags, &chosen] { chosen = [flags] { return RunDoctor(*flags); }; });
  AddDoctorsFlags(command, flags->words);
  AddJsonFlag(command, *flags);
  IgnoreOtherDaemonFlags(app, command);
}

}  // namespace nokv::cli
