// nokv-cluster-bench: runs the same closed loop on a cluster of NoKV or of etcd.
#include "benchmark/cluster/closed_loop.h"
#include "benchmark/cluster/process_usage.h"
#include "benchmark/cluster/watched_target.h"
#include "cmd/nokv/credential_flags.h"
#include "pd/client/known_members.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <atomic>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <map>
#include <unistd.h>
#include <utility>

namespace nokv::bench {
namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kFillClients = 128;
constexpr size_t kBatchFillClients = 16;

std::atomic<bool> is_interrupted{false};

// Ends the measurement in progress, and prints what there is. A second signal ends the process.
void HandleInterrupt(int signal) {
  is_interrupted = true;
  std::signal(signal, SIG_DFL);
}

struct Settings {
  std::string target = "nokv";
  std::string pd_addr = "127.0.0.1:2379";
  cli::CredentialFlags credentials;
  std::vector<std::string> members = {"127.0.0.1:2379"};
  size_t connections = 8;
  size_t watchers = 0;
  std::vector<std::string> watch_at;
  std::vector<size_t> clients = {1, 64, 256};
  std::vector<std::string> operations = {"put", "get"};
  double seconds = 5;
  double warmup_seconds = 1;
  double rate = 0;
  uint64_t seed = 1;
  Records records;
  bool is_filled = false;
  uint64_t fill_batch = 1;
  std::vector<std::string> processes;  // "NAME=PID".
  std::string json;
};

constexpr std::pair<Operation, const char*> kOperations[] = {{Operation::kGet, "get"},
                                                             {Operation::kPut, "put"},
                                                             {Operation::kTxnNear, "txn-near"},
                                                             {Operation::kTxnFar, "txn-far"},
                                                             {Operation::kOrders, "orders"}};

Operation OperationOf(const std::string& name) {
  for (const auto& [operation, known] : kOperations) {
    if (name == known) return operation;
  }
  return Operation::kGet;
}

const char* NameOf(Operation operation) {
  for (const auto& [known, name] : kOperations) {
    if (operation == known) return name;
  }
  return "";
}

using Components = std::vector<std::pair<std::string, int>>;

absl::StatusOr<Components> ComponentsOf(const Settings& settings) {
  Components components = {{"client", static_cast<int>(getpid())}};
  for (const std::string& text : settings.processes) {
    const size_t equals = std::min(text.find('='), text.size());
    int id = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, error] =
        std::from_chars(text.data() + std::min(equals + 1, text.size()), end, id);
    if (equals == 0 || error != std::errc() || stop != end) {
      return InvalidArgumentError("--process {} is not NAME=PID", text);
    }
    RETURN_IF_ERROR(UsageOf(id).status());
    components.emplace_back(text.substr(0, equals), id);
  }
  return components;
}

std::vector<ProcessUsage> UsageOfAll(const Components& components) {
  std::vector<ProcessUsage> usages;
  for (const auto& [name, id] : components) usages.push_back(UsageOf(id).value_or(ProcessUsage()));
  return usages;
}

Json ToJson(const Settings& settings, const Load& load, const LoadResult& result,
            const Components& components, const std::vector<std::vector<ProcessUsage>>& marks) {
  const double count = static_cast<double>(std::max<uint64_t>(result.operations, 1));
  Json parts = Json::object();
  for (size_t i = 0; i < components.size(); ++i) {
    const ProcessUsage& before = marks[0][i];
    const ProcessUsage& after = marks[1][i];
    parts[components[i].first] = {
        {"cpu_us_per_op", (after.cpu_seconds - before.cpu_seconds) * 1e6 / count},
        {"busiest_thread_us_per_op", BusiestThreadSeconds(before, after) * 1e6 / count},
        {"written_bytes_per_op",
         static_cast<double>(after.written_bytes - before.written_bytes) / count},
        {"resident_bytes", after.resident_bytes}};
  }
  const auto micros = [&result](double fraction) {
    return static_cast<double>(result.nanos.Percentile(fraction)) * 1e-3;
  };
  return {{"target", settings.target},
          {"operation", NameOf(load.operation)},
          {"clients", load.clients},
          {"value_bytes", settings.records.value_bytes},
          {"records", settings.records.count},
          {"seconds", result.seconds},
          {"operations", result.operations},
          {"conflicts", result.conflicts},
          {"failures", result.failures},
          {"first_failure", result.first_failure},
          {"ops_per_second", static_cast<double>(result.operations) / result.seconds},
          {"p50_us", micros(0.5)},
          {"p99_us", micros(0.99)},
          {"max_us", static_cast<double>(result.nanos.max()) * 1e-3},
          {"components", std::move(parts)}};
}

void AddEvents(const WatchedEvents& events, Json& row) {
  row["events_per_second"] = static_cast<double>(events.count) / row["seconds"].get<double>();
  row["event_p50_us"] = static_cast<double>(events.nanos.Percentile(0.5)) * 1e-3;
  row["event_p99_us"] = static_cast<double>(events.nanos.Percentile(0.99)) * 1e-3;
}

void PrintRow(const Json& row) {
  std::string cpu;
  for (const auto& [name, part] : row["components"].items()) {
    cpu += fmt::format("  {} {:.1f}", name, part["cpu_us_per_op"].get<double>());
  }
  fmt::print(
      "{:6} {:8} {:5} clients  {:9.0f} ops/s  p50 {:8.0f} us  p99 {:8.0f} us  {} failures  "
      "CPU us/op:{}\n",
      row["target"].get<std::string>(), row["operation"].get<std::string>(),
      row["clients"].get<size_t>(), row["ops_per_second"].get<double>(),
      row["p50_us"].get<double>(), row["p99_us"].get<double>(), row["failures"].get<uint64_t>(),
      cpu);
  std::fflush(stdout);
}

std::unique_ptr<Target> NewTarget(const Settings& settings, const net::Credentials& credentials) {
  if (settings.target == "nokv") return NewNokvTarget(settings.pd_addr, credentials);
  if (settings.target == "etcd") return NewEtcdTarget(settings.members, settings.connections);
  const ServiceUse use = settings.target == "stream"  ? ServiceUse::kStream
                         : settings.target == "unary" ? ServiceUse::kUnary
                                                      : ServiceUse::kBasic;
  return NewServiceTarget(settings.members, use, credentials);
}

absl::Status Measure(const Settings& settings) {
  RETURN_IF_ERROR(pd::CheckAddressList(settings.pd_addr));
  ASSIGN_OR_RETURN(const Components components, ComponentsOf(settings));
  ASSIGN_OR_RETURN(const net::Credentials credentials,
                   cli::CredentialsOf(settings.credentials, /*config=*/""));
  const std::unique_ptr<Target> target = NewTarget(settings, credentials);
  const FillOptions fill{.clients = settings.fill_batch == 1 ? kFillClients : kBatchFillClients,
                         .batch_records = settings.fill_batch};
  if (!settings.is_filled) RETURN_IF_ERROR(Fill(*target, settings.records, fill));
  std::unique_ptr<WatchedTarget> watched;
  if (settings.watchers > 0) {
    watched = WatchRecords(*target, {.is_etcd = settings.target == "etcd",
                                     .members = settings.watch_at,
                                     .connections = settings.connections,
                                     .watchers = settings.watchers,
                                     .credentials = credentials});
  }
  std::signal(SIGINT, HandleInterrupt);
  Json rows = Json::array();
  for (const std::string& operation : settings.operations) {
    for (const size_t clients : settings.clients) {
      if (is_interrupted) break;
      const Load load{.operation = OperationOf(operation),
                      .clients = clients,
                      .warmup = absl::Seconds(settings.warmup_seconds),
                      .measured = absl::Seconds(settings.seconds),
                      .seed = settings.seed + rows.size(),
                      .rate = settings.rate,
                      .is_interrupted = &is_interrupted};
      std::vector<std::vector<ProcessUsage>> marks;
      WatchedEvents events;
      const LoadResult result =
          Run(watched ? *watched : *target, SystemClock(), settings.records, load, [&] {
            if (watched) events = watched->TakeEvents();
            marks.push_back(UsageOfAll(components));
          });
      RETURN_IF_ERROR(events.status);
      rows.push_back(ToJson(settings, load, result, components, marks));
      if (watched) AddEvents(events, rows.back());
      PrintRow(rows.back());
    }
  }
  if (settings.json.empty()) return absl::OkStatus();
  std::ofstream file(settings.json);
  file << rows.dump(2, ' ', false, Json::error_handler_t::replace) << "\n";
  file.close();
  return file.good() ? absl::OkStatus() : InternalError("{} can't be written", settings.json);
}

void Describe(CLI::App& app, Settings& settings) {
  app.option_defaults()->always_capture_default();
  app.add_option("--target", settings.target,
                 "nokv: the C++ library. stream, unary: the gRPC service, with and without "
                 "Multiplex. basic: only its Begin, Get, BatchGet and Commit")
      ->check(CLI::IsMember({"nokv", "stream", "unary", "basic", "etcd"}));
  app.add_option("--pd-addr", settings.pd_addr, "Members of PD of a cluster of ours: A,B,C");
  app.add_option("--members", settings.members, "Stores, or members of etcd, to call")
      ->delimiter(',');
  app.add_option("--connections", settings.connections, "That watchers, or etcd's clients, share")
      ->check(CLI::Range(1, 1024));
  app.add_option("--watchers", settings.watchers,
                 "Watches of all records; --json has their events. Use only with puts")
      ->needs(app.add_option("--watch-at", settings.watch_at, "Stores or members that they call")
                  ->delimiter(','));
  app.add_option("--clients", settings.clients, "Numbers of clients, one after the other")
      ->delimiter(',')
      ->check(CLI::Range(1, 65'536));
  app.add_option("--operations", settings.operations, "What they do, one after the other")
      ->delimiter(',')
      ->check(CLI::IsMember({"put", "get", "txn-near", "txn-far", "orders"}));
  app.add_option("--rate", settings.rate,
                 "Operations a second by all clients together; 0: as many as they can")
      ->check(CLI::Range(0.0, 1e6));
  app.add_option("--seconds", settings.seconds,
                 "That are measured, of each. An interrupt ends them early")
      ->check(CLI::Range(0.01, 3600.0));
  app.add_option("--warmup", settings.warmup_seconds, "Before them")
      ->check(CLI::Range(0.0, 3600.0));
  app.add_option("--records", settings.records.count, "That there are")
      ->check(CLI::Range(1, 1'000'000'000));
  app.add_option("--value-bytes", settings.records.value_bytes, "Of each")
      ->check(CLI::Range(0, 1 << 20));
  app.add_option("--seed", settings.seed, "Of the choice of records");
  app.add_flag("--filled", settings.is_filled, "The records are there: do not write them first");
  app.add_option("--fill-batch", settings.fill_batch,
                 "Records that one transaction writes at first. etcd allows at most 128")
      ->check(CLI::Range(1, 128));
  app.add_option("--process", settings.processes,
                 "A process of the target, whose processor time and writes are told. Repeatable")
      ->type_name("NAME=PID");
  app.add_option("--json", settings.json, "File for the results")->type_name("FILE");
  cli::AddCredentialFlags(app, settings.credentials);
}

int Main(int argc, char** argv) {
  CLI::App app("Puts and gets by clients in a closed loop, on a cluster of NoKV or of etcd",
               "nokv-cluster-bench");
  Settings settings;
  Describe(app, settings);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const absl::Status status = Measure(settings);
  if (status.ok()) return 0;
  fmt::print(stderr, "nokv-cluster-bench: {}\n", StdView(status.message()));
  return 1;
}

}  // namespace
}  // namespace nokv::bench

int main(int argc, char** argv) { return nokv::bench::Main(argc, argv); }
