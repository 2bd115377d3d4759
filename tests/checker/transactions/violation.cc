#include "tests/checker/transactions/violation.h"

#include <algorithm>
#include <utility>

namespace nokv::transactions {
namespace {

constexpr size_t kShownOperationsMax = 20;  // Shown for each transaction.
constexpr size_t kLineMax = 300;

std::string DescribeTransaction(const Transaction& transaction, size_t index) {
  std::string text =
      fmt::format("  T{}: client {}, {} .. {}", index, transaction.client, transaction.begin,
                  transaction.end == kNever ? "?" : std::to_string(transaction.end));
  if (transaction.start_ts != 0) text += fmt::format(", start_ts {}", transaction.start_ts);
  if (transaction.commit_ts != 0) text += fmt::format(", commit_ts {}", transaction.commit_ts);
  text += fmt::format(", {}\n", NameOf(transaction.outcome));
  const std::vector<Operation>& operations = transaction.operations;
  for (size_t i = 0; i < std::min(operations.size(), kShownOperationsMax); ++i) {
    const std::string line = Describe(operations[i]);
    text += fmt::format("    {}{}\n", std::string_view(line).substr(0, kLineMax),
                        line.size() > kLineMax ? " ..." : "");
  }
  if (operations.size() > kShownOperationsMax) {
    text +=
        fmt::format("    ... and {} operations more\n", operations.size() - kShownOperationsMax);
  }
  return text;
}

}  // namespace

std::string_view NameOf(Anomaly anomaly) {
  switch (anomaly) {
    case Anomaly::kUnwrittenValue:
      return "unwritten value";
    case Anomaly::kAbortedRead:
      return "aborted read (G1a)";
    case Anomaly::kIntermediateRead:
      return "intermediate read (G1b)";
    case Anomaly::kInternal:
      return "internal inconsistency";
    case Anomaly::kIncompatibleOrder:
      return "incompatible order";
    case Anomaly::kDirtyUpdate:
      return "dirty update";
    case Anomaly::kWriteCycle:
      return "write cycle (G0)";
    case Anomaly::kReadCycle:
      return "circular information flow (G1c)";
    case Anomaly::kLostUpdate:
      return "lost update";
    case Anomaly::kReadSkew:
      return "read skew (G-single)";
    case Anomaly::kLongFork:
      return "long fork (G-nonadjacent)";
    case Anomaly::kWriteSkew:
      return "write skew (G2-item)";
    case Anomaly::kPhantom:
      return "phantom";
    case Anomaly::kOutOfOrder:
      return "out of order";
    case Anomaly::kWrongSnapshot:
      return "wrong snapshot";
    case Anomaly::kConcurrentWrites:
      return "concurrent writes";
    case Anomaly::kWrongTimestamp:
      return "wrong timestamp";
    case Anomaly::kWrongSum:
      return "wrong sum";
  }
  return "unknown";
}

Violation Explain(const History& history, Anomaly anomaly, std::vector<size_t> transactions,
                  std::string_view reason) {
  Violation violation{.anomaly = anomaly, .transactions = std::move(transactions)};
  violation.text = fmt::format("{}: {}\n", NameOf(anomaly), reason);
  for (const size_t index : violation.transactions) {
    violation.text += DescribeTransaction(history[index], index);
  }
  return violation;
}

}  // namespace nokv::transactions
