#include "tests/checker/transactions/dependencies.h"

#include "tests/checker/transactions/dependency_graph.h"
#include "tests/checker/transactions/time_order.h"
#include "tests/checker/transactions/version_order.h"
#include "tests/checker/words.h"

#include <algorithm>
#include <utility>

namespace nokv::transactions {
namespace {

using Pattern = DependencyGraph::Pattern;

// Collects the dependencies of all committed transactions.
class Collector {
 public:
  Collector(const Observations& observations, const VersionOrder& versions,
            const DependencyRequest& request)
      : observations_(observations),
        versions_(versions),
        request_(request),
        last_reader_(observations.keys.size(), kNone) {}

  // False if a limit was reached.
  bool Run() {
    constexpr size_t kAskEvery = 1 << 12;
    for (const VersionOrder::Link& link : versions_.links()) {
      if (link.before >= observations_.writes.size()) continue;  // The absence has no writer.
      Add(WriterOf(link.before), WriterOf(link.after), link.after, Dependency::kWrite);
    }
    for (uint32_t i = 0; i < observations_.transactions(); ++i) {
      if (i % kAskEvery == 0 && !request_.has_time()) return false;
      if (!versions_.HasCommitted(i)) continue;
      AddReads(i);
      for (const Scan& scan : observations_.ScansOf(i)) AddMissingRows(scan);
      // Counts the edges twice, because they are copied once.
      if (edges_.size() * sizeof(Edge) * 2 > request_.memory_bytes_max) return false;
    }
    return true;
  }

  // Adds a node for the end of each transaction. This node comes after the transactions that have
  // ended by then. It comes before the node of the next end, and before transactions that begin
  // later.
  DependencyGraph Build() {
    const TimeOrder times = OrderByTime(*observations_.history, request_.order);
    const auto transactions = static_cast<uint32_t>(observations_.transactions());
    const auto add = [&](uint32_t from, uint32_t to) {
      edges_.push_back({.from = from, .to = to, .dependency = Dependency::kTime});
    };
    for (uint32_t i = 0; i < times.ended.size(); ++i) {
      if (versions_.HasCommitted(times.ended[i])) add(times.ended[i], transactions + i);
      if (!times.is_first[i]) add(transactions + i - 1, transactions + i);
    }
    for (uint32_t i = 0; i < transactions; ++i) {
      if (times.before[i] != kNone && versions_.HasCommitted(i)) {
        add(transactions + times.before[i], i);
      }
    }
    return {transactions + static_cast<uint32_t>(times.ended.size()), std::move(edges_)};
  }

 private:
  uint32_t WriterOf(uint32_t write) const { return observations_.writes[write].transaction; }

  void Add(uint32_t from, uint32_t to, uint32_t write, Dependency dependency) {
    if (from == to) return;
    edges_.push_back(
        {.from = from, .to = to, .key = observations_.writes[write].key, .dependency = dependency});
  }

  void AddReads(uint32_t transaction) {
    for (const Read& read : observations_.ReadsOf(transaction)) {
      last_reader_[read.key] = transaction;
      const uint32_t version = versions_.VersionOf(read);
      if (version != kNone) AddVersion(transaction, version, Dependency::kReplace);
    }
  }

  // Keys of the range without a row were absent. Adds the dependencies that follow from that.
  void AddMissingRows(const Scan& scan) {
    const auto hidden = observations_.hidden_keys.begin() + scan.hidden_begin;
    const auto hidden_end = observations_.hidden_keys.begin() + scan.hidden_end;
    for (uint32_t key = scan.first_key; key < scan.end_key; ++key) {
      const bool is_known = last_reader_[key] == scan.transaction;
      if (is_known || std::find(hidden, hidden_end, key) != hidden_end) continue;
      const uint32_t version = versions_.FindAbsence(key, scan.transaction);
      if (version != kNone) AddVersion(scan.transaction, version, Dependency::kInsert);
    }
  }

  // The transaction saw `version`. So it comes after the writer of `version`, and before the
  // transactions that replaced `version`.
  void AddVersion(uint32_t transaction, uint32_t version, Dependency replaced) {
    const bool is_written = version < observations_.writes.size();
    const bool is_absent = !is_written || observations_.writes[version].is_delete;
    if (is_written) Add(WriterOf(version), transaction, version, Dependency::kRead);
    for (uint32_t after : versions_.After(version)) {
      // A delete of an absent key changes nothing.
      while (is_absent && after != kNone && observations_.writes[after].is_delete) {
        const std::span<const uint32_t> next = versions_.After(after);
        after = next.empty() ? kNone : next.front();
      }
      if (after != kNone) Add(transaction, WriterOf(after), after, replaced);
    }
  }

  const Observations& observations_;
  const VersionOrder& versions_;
  const DependencyRequest& request_;
  std::vector<uint32_t> last_reader_;  // Indexed by key.
  std::vector<Edge> edges_;
};

// Finds two transactions that read the same version and replaced it.
std::optional<Violation> FindLostUpdate(const Observations& observations,
                                        const VersionOrder& versions) {
  std::vector<uint32_t> replaced_by(observations.writes.size() + observations.keys.size(), kNone);
  for (const VersionOrder::Link& update : versions.updates()) {
    const uint32_t first = std::exchange(replaced_by[update.before], update.after);
    if (first == kNone) continue;
    const uint32_t a = observations.writes[first].transaction;
    const uint32_t b = observations.writes[update.after].transaction;
    return Explain(
        *observations.history, Anomaly::kLostUpdate, {a, b},
        fmt::format("T{} and T{} both read the same version of key {} and replaced it", a, b,
                    checker::Quote(observations.keys[observations.writes[first].key])));
  }
  return std::nullopt;
}

// Makes the cycle begin with a transaction, and replaces a path through end nodes by one edge.
Cycle RemoveEnds(Cycle cycle, size_t transactions) {
  const auto first = std::find_if(cycle.begin(), cycle.end(),
                                  [&](const Edge& edge) { return edge.from < transactions; });
  std::rotate(cycle.begin(), first, cycle.end());
  Cycle result;
  for (const Edge& edge : cycle) {
    if (edge.from < transactions) {
      result.push_back(edge);
    } else {
      result.back().to = edge.to;
    }
  }
  return result;
}

Anomaly Classify(const Cycle& cycle, const Pattern& pattern, const Observations& observations) {
  if (pattern.has_times) return Anomaly::kOutOfOrder;
  if (!pattern.has_reads) return Anomaly::kWriteCycle;
  if (!pattern.has_antis) return Anomaly::kReadCycle;
  const auto is_insert = [](const Edge& edge) { return edge.dependency == Dependency::kInsert; };
  if (std::any_of(cycle.begin(), cycle.end(), is_insert)) return Anomaly::kPhantom;
  if (pattern.has_adjacent_antis) return Anomaly::kWriteSkew;
  const auto is_anti = [](const Edge& edge) { return edge.is_anti(); };
  if (std::count_if(cycle.begin(), cycle.end(), is_anti) > 1) return Anomaly::kLongFork;
  const Edge& anti = *std::find_if(cycle.begin(), cycle.end(), is_anti);
  const std::span<const Write> writes = observations.WritesOf(anti.from);
  const bool has_written = std::any_of(writes.begin(), writes.end(),
                                       [&](const Write& write) { return write.key == anti.key; });
  return has_written ? Anomaly::kLostUpdate : Anomaly::kReadSkew;
}

std::string DescribeEdge(const Edge& edge, const Observations& observations) {
  const std::string key = checker::Quote(observations.keys[edge.key]);
  switch (edge.dependency) {
    case Dependency::kWrite:
      return fmt::format("T{} replaced what T{} wrote to key {}", edge.to, edge.from, key);
    case Dependency::kRead:
      return fmt::format("T{} read what T{} wrote to key {}", edge.to, edge.from, key);
    case Dependency::kReplace:
      return fmt::format("T{} replaced what T{} read in key {}", edge.to, edge.from, key);
    case Dependency::kInsert:
      return fmt::format("T{} inserted key {}, which a scan of T{} did not find", edge.to, key,
                         edge.from);
    case Dependency::kTime:
      return fmt::format("T{} began after T{} had ended", edge.to, edge.from);
  }
  return {};
}

Violation ExplainCycle(const Cycle& cycle, Anomaly anomaly, const Observations& observations) {
  std::string reason = "each of these transactions must come before the next";
  std::vector<size_t> transactions;
  for (const Edge& edge : cycle) {
    reason +=
        fmt::format("\n  T{} before T{}: {}", edge.from, edge.to, DescribeEdge(edge, observations));
    transactions.push_back(edge.from);
  }
  return Explain(*observations.history, anomaly, std::move(transactions), reason);
}

}  // namespace

DependencyResult FindCycles(const Observations& observations, const DependencyRequest& request) {
  const VersionOrder versions(observations, request.commits, request.order);
  DependencyResult result{.violation = FindLostUpdate(observations, versions)};
  if (result.violation.has_value()) return result;
  Collector collector(observations, versions, request);
  result.is_undecided = !collector.Run();
  if (result.is_undecided) return result;
  const DependencyGraph graph = collector.Build();

  // `whole` finds every cycle. The patterns before it only show which kind of cycle it is, the
  // worst first.
  const bool is_serializable = request.level == Level::kSerializable;
  const Pattern whole = {.has_reads = true,
                         .has_antis = true,
                         .has_adjacent_antis = is_serializable,
                         .has_times = true};
  if (!graph.FindCycle(whole).has_value()) return result;
  for (const Pattern& pattern :
       {Pattern{}, Pattern{.has_reads = true}, Pattern{.has_reads = true, .has_antis = true},
        Pattern{.has_reads = true, .has_antis = true, .has_adjacent_antis = is_serializable},
        whole}) {
    const std::optional<Cycle> cycle = graph.FindCycle(pattern);
    if (!cycle.has_value()) continue;
    const Cycle shown = RemoveEnds(*cycle, observations.transactions());
    result.violation = ExplainCycle(shown, Classify(shown, pattern, observations), observations);
    return result;
  }
  return result;
}

}  // namespace nokv::transactions
