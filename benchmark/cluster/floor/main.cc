// nokv-floor: measures what a message, a wake-up, a sync and a system call cost on this machine.
#include "benchmark/cluster/floor/echo_process.h"
#include "benchmark/cluster/floor/probe.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <functional>
#include <vector>

namespace nokv::bench {
namespace {

struct Settings {
  std::string directory = ".";
  int rounds = 5;
  double seconds = 0.15;
  std::string json;
};

struct Cost {
  std::string name;
  std::function<ProbeOr()> new_probe;
  const EchoProcess* server = nullptr;  // Its CPU time counts, too.
  std::vector<double> cpu_micros = {};  // For one event, in each round.
  std::vector<double> latency_micros = {};
};

double MicrosOf(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) * 1e-3;
}

double CpuMicros(const EchoProcess* server) {
  clockid_t clock{};
  const bool has_clock = server != nullptr && ::clock_getcpuclockid(server->id(), &clock) == 0;
  return MicrosOf(CLOCK_PROCESS_CPUTIME_ID) + (has_clock ? MicrosOf(clock) : 0);
}

// Returns the number of events, which is at least 1.
absl::StatusOr<double> Repeat(Probe& probe, double seconds) {
  const double end = MicrosOf(CLOCK_MONOTONIC) + seconds * 1e6;
  double events = 0;
  while (events == 0 || MicrosOf(CLOCK_MONOTONIC) < end) {
    ASSIGN_OR_RETURN(const int count, probe.Step());
    events += count;
  }
  return events;
}

absl::Status MeasureRound(Cost& cost, double seconds) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Probe> probe, cost.new_probe());
  RETURN_IF_ERROR(Repeat(*probe, seconds / 5).status());  // This warms up.
  const double cpu_begin = CpuMicros(cost.server);
  const double begin = MicrosOf(CLOCK_MONOTONIC);
  ASSIGN_OR_RETURN(const double events, Repeat(*probe, seconds));
  cost.latency_micros.push_back((MicrosOf(CLOCK_MONOTONIC) - begin) / events);
  cost.cpu_micros.push_back((CpuMicros(cost.server) - cpu_begin) / events);
  return absl::OkStatus();
}

std::string MedianAndRange(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const double median = (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
  const int digits = median < 1 ? 2 : median < 100 ? 1 : 0;
  return fmt::format("{1:.{0}f} ({2:.{0}f}..{3:.{0}f})", digits, median, values.front(),
                     values.back());
}

absl::Status Report(const std::vector<Cost>& costs, const std::string& json) {
  fmt::print("| event | CPU us: median (min..max) | latency us |\n|---|---:|---:|\n");
  std::vector<std::string> rows;
  for (const Cost& cost : costs) {
    fmt::print("| {} | {} | {} |\n", cost.name, MedianAndRange(cost.cpu_micros),
               MedianAndRange(cost.latency_micros));
    rows.push_back(fmt::format(R"({{"event": "{}", "cpu_us": [{:.3f}], "latency_us": [{:.3f}]}})",
                               cost.name, fmt::join(cost.cpu_micros, ", "),
                               fmt::join(cost.latency_micros, ", ")));
  }
  if (json.empty()) return absl::OkStatus();
  std::ofstream file(json);
  file << fmt::format("[\n  {}\n]\n", fmt::join(rows, ",\n  "));
  file.close();
  return file.good() ? absl::OkStatus() : InternalError("{} can't be written", json);
}

absl::Status Measure(const Settings& settings) {
  ASSIGN_OR_RETURN(const std::unique_ptr<EchoProcess> grpc, EchoProcess::Start(ServeGrpcEcho));
  ASSIGN_OR_RETURN(const std::unique_ptr<EchoProcess> tcp, EchoProcess::Start(ServeTcpEcho));
  std::vector<Cost> costs = {
      {"gRPC message, 100 bytes", [&] { return NewGrpcProbe(grpc->port(), 100); }, grpc.get()},
      {"gRPC message, 1 kB", [&] { return NewGrpcProbe(grpc->port(), 1000); }, grpc.get()},
      {"TCP message, 100 bytes", [&] { return NewTcpProbe(tcp->port(), 100); }, tcp.get()},
      {"TCP message, 1 kB", [&] { return NewTcpProbe(tcp->port(), 1000); }, tcp.get()},
      {"wake-up of a thread", NewWakeUpProbe},
      {"append of 1 kB and fdatasync", [&] { return NewSyncProbe(settings.directory, 1000); }},
      {"system call", NewSystemCallProbe}};
  for (int round = 0; round < settings.rounds; ++round) {
    for (Cost& cost : costs) RETURN_IF_ERROR(MeasureRound(cost, settings.seconds));
  }
  return Report(costs, settings.json);
}

int Main(int argc, char** argv) {
  CLI::App app(
      "Measures the processor time and the latency of a message between two processes, a wake-up\n"
      "of a thread, a sync and a system call. A message counts one way, with both of its sides.",
      "nokv-floor");
  Settings settings;
  app.option_defaults()->always_capture_default();
  app.add_option("--dir", settings.directory, "Directory on the disk whose syncs are measured")
      ->check(CLI::ExistingDirectory);
  app.add_option("--rounds", settings.rounds, "Times that each event is measured")
      ->check(CLI::Range(1, 1000));
  app.add_option("--seconds", settings.seconds, "Length of one measurement")
      ->check(CLI::Range(0.001, 60.0));
  app.add_option("--json", settings.json, "File for the figures of every round")->type_name("FILE");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const absl::Status status = Measure(settings);
  if (status.ok()) return 0;
  fmt::print(stderr, "nokv-floor: {}\n", StdView(status.message()));
  return 1;
}

}  // namespace
}  // namespace nokv::bench

int main(int argc, char** argv) { return nokv::bench::Main(argc, argv); }
