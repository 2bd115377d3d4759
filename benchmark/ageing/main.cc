// nokv-ageing: runs one workload with a constant amount of live data, and prints a line of JSON
// after each interval. README.md describes the workloads, and run.py makes a table of them.
#include "benchmark/ageing/target.h"
#include "engine/base/clock.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <cstdio>
#include <exception>
#include <functional>
#include <map>

namespace nokv::ageing {
namespace {

constexpr uint64_t kQueueLength = 100;
constexpr uint64_t kTableRows = 50'000;
constexpr uint64_t kRowsPerCommit = 500;
constexpr uint64_t kChildren = 1'000;
constexpr absl::Duration kTimeToLive = absl::Seconds(5);

std::string Key(std::string_view prefix, uint64_t number) {
  return fmt::format("{}{:020}", prefix, number);
}

absl::Status StepQueue(Target& target, uint64_t step, bool is_backward) {
  const auto job = [&](uint64_t number) { return Key("queue/", is_backward ? ~number : number); };
  if (step < kQueueLength) return target.Commit({.puts = {job(step)}});
  ASSIGN_OR_RETURN(const std::string head, target.Head("queue/", is_backward));
  if (head != job(step - kQueueLength)) return InternalError("the head of the queue is {}", head);
  return target.Commit({.puts = {job(step)}, .deletes = {head}});
}

// Loads a table, deletes it, and begins again.
absl::Status StepReload(Target& target, uint64_t step) {
  const uint64_t first = step * kRowsPerCommit;
  Changes changes;
  std::vector<std::string>& keys = first / kTableRows % 2 == 0 ? changes.puts : changes.deletes;
  for (uint64_t i = 0; i < kRowsPerCommit; ++i)
    keys.push_back(Key("row/", (first + i) % kTableRows));
  return target.Commit(changes);
}

absl::Status StepExpiry(Target& target, uint64_t step) {
  RETURN_IF_ERROR(target.Commit({.puts = {Key("session/", step)}, .ttl = kTimeToLive}));
  return target.Head("session/", /*is_last=*/false).status();
}

absl::Status StepLocked(Target& target, uint64_t step) {
  if (step == 0) return target.Commit({.puts = {"parent"}});
  return target.Commit({.puts = {Key("child/", step % kChildren)}, .locked = "parent"});
}

using Step = std::function<absl::Status(Target& target, uint64_t step)>;

std::map<std::string, Step> Workloads() {
  return {
      {"queue", [](Target& target, uint64_t step) { return StepQueue(target, step, false); }},
      {"queue-back", [](Target& target, uint64_t step) { return StepQueue(target, step, true); }},
      {"reload", StepReload},
      {"expiry", StepExpiry},
      {"locked", StepLocked}};
}

struct Flags {
  std::string workload;
  std::string directory;
  std::string pd_address;
  double seconds = 300;
  int intervals = 5;
  size_t value_bytes = 100;
};

absl::Status Run(const Flags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Target> target,
                   flags.pd_address.empty() ? OpenEmbedded(flags.directory, flags.value_bytes)
                                            : OpenCluster(flags.pd_address, flags.value_bytes));
  const Step step = Workloads().at(flags.workload);
  Clock& clock = SystemClock();
  const auto seconds = [&clock, begin = clock.MonotonicNanos()] {
    return static_cast<double>(clock.MonotonicNanos() - begin) * 1e-9;
  };
  uint64_t steps = 0;
  for (int interval = 1; interval <= flags.intervals; ++interval) {
    do {
      RETURN_IF_ERROR(step(*target, steps++));
    } while (seconds() < flags.seconds * interval / flags.intervals);
    fmt::print(R"({{"seconds": {:.3f}, "steps": {})", seconds(), steps);
    if (const std::optional<Wear> wear = target->Measure()) {
      fmt::print(R"(, "rows_visited": {}, "disk_bytes": {})", wear->rows_visited, wear->disk_bytes);
    }
    fmt::print("}}\n");
    if (std::fflush(stdout) != 0) return UnavailableError("cannot write the output");
  }
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  Flags flags;
  CLI::App app(
      "Runs one workload with a constant amount of live data. Prints totals as JSON lines.");
  app.add_option("--workload", flags.workload)->required()->check(CLI::IsMember(Workloads()));
  CLI::Option_group* const where = app.add_option_group("database");
  where->add_option("--dir", flags.directory, "A new directory for an embedded database");
  where->add_option("--pd-addr", flags.pd_address, "PD of a new cluster: HOST:PORT,...");
  where->require_option(1);
  app.add_option("--seconds", flags.seconds, "Time of the run")->check(CLI::PositiveNumber);
  app.add_option("--intervals", flags.intervals, "Lines to print")->check(CLI::PositiveNumber);
  app.add_option("--value-bytes", flags.value_bytes)->check(CLI::Range(0, 8192));
  app.add_flag("--json")->description("The output is always JSON");
  CLI11_PARSE(app, argc, argv);
  const absl::Status status = Run(flags);
  if (!status.ok()) fmt::print(stderr, "nokv-ageing: {}\n", StdView(status.message()));
  return status.ok() ? 0 : 1;
}

}  // namespace
}  // namespace nokv::ageing

int main(int argc, char** argv) {
  try {
    return nokv::ageing::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "nokv-ageing: %s\n", error.what());
    return 1;
  }
}
