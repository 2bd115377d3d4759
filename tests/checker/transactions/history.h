// Transactions of many clients and their results: the input of the isolation checks, and its text
// form.
//
// Any number of processes that share a clock write the text form while they run. The history of a
// process that was killed is valid too. Grammar: README.md.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "tests/checker/history.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::transactions {

using checker::kNever;
using checker::Time;

// Orders snapshots and commits. 0: not known.
using Timestamp = uint64_t;

// The content of a key: nothing, one value, or the elements of a list in order.
using Content = std::vector<std::string>;

struct Row {
  std::string key = {};
  Content content = {};

  bool operator==(const Row&) const = default;
};

struct Operation {
  enum class Kind : uint8_t { kRead, kWrite, kAppend, kDelete, kScan };

  Kind kind = Kind::kRead;
  std::string key = {};  // For a scan: where its range begins.
  std::string end = {};  // For a scan: where its range ends, exclusive. Empty: no bound.
  // For a write or append. Each value is unique for its key, so a read shows which write it saw.
  std::string value = {};
  Content found = {};          // For a read.
  std::vector<Row> rows = {};  // For a scan: all rows of the range, in any order.

  bool operator==(const Operation&) const = default;
};

enum class Outcome : uint8_t {
  kCommitted,
  kAborted,  // It certainly had no effect.
  kUnknown,  // It has committed by its `end`, or never will.
};

std::string_view NameOf(Outcome outcome);

struct Transaction {
  uint64_t client = 0;  // A client has one transaction at a time.
  Time begin = 0;       // A time before the snapshot was taken.
  Time end = kNever;    // A time after the outcome was reported; kNever: it wasn't.
  Outcome outcome = Outcome::kUnknown;
  Timestamp start_ts = 0;   // Timestamp of the snapshot that it reads.
  Timestamp commit_ts = 0;  // For a committed transaction that writes.
  std::vector<Operation> operations = {};

  bool operator==(const Transaction&) const = default;
};

using History = std::vector<Transaction>;

inline constexpr std::string_view kHistoryHeader = "nokv-transactions 1\n";

// The lines of a recorder: one when the transaction has its snapshot, one for each operation, and
// one when the outcome is known.
std::string BeginLine(const Transaction& transaction);
std::string OperationLine(uint64_t client, const Operation& operation);
std::string EndLine(const Transaction& transaction);

// Header and lines, one transaction after the other.
std::string FormatHistory(const History& history);

// Adds the transactions of one file to `history`, in the order of their ends. Ignores a last line
// without its end of line, which a killed process leaves. InvalidArgument with the number of the
// line if the line can't be read, if a client has two transactions at once, or if its times go
// back.
absl::Status ParseHistory(std::string_view text, History& history);

// For people: `read "k" -> "v"`.
std::string Describe(const Operation& operation);

}  // namespace nokv::transactions
