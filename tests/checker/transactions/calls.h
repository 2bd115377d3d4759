// Checks calls whose effect depends on data that their client has not read: additions, checks of
// versions, deletes of ranges, and values that expire (README.md, "Calls").
//
// Thread-safety: pure function and values.
#pragma once

#include "tests/checker/transactions/history.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace nokv::transactions {

struct StoredVersion {
  std::optional<std::string> value = {};  // Unset for a delete.
  uint64_t expiry_ms = 0;                 // 0: never.

  bool operator==(const StoredVersion&) const = default;
};

// All versions that the database has ever had, by key and commit timestamp.
using VersionLog = std::map<std::string, std::map<Timestamp, StoredVersion>>;

// Keys [start, end).
struct Span {
  std::string start = {};
  std::string end = {};

  static Span Of(const std::string& key) { return {key, key + '\0'}; }

  bool Contains(const std::string& key) const { return start <= key && key < end; }
};

struct SeenRow {
  std::string key = {};
  Timestamp commit_ts = 0;
  StoredVersion version = {};

  bool operator==(const SeenRow&) const = default;
};

struct SpanRead {
  Span span = {};
  std::vector<SeenRow> rows = {};      // In key order.
  std::optional<uint64_t> count = {};  // Instead of `rows`.
};

struct Change {
  enum class Kind : uint8_t { kPut, kDelete, kAdd };

  Kind kind = Kind::kPut;
  std::string key = {};
  std::string value = {};  // For a put: unique. For an addition: the sum, if it was answered.
  uint64_t ttl_ms = 0;
  int64_t delta = 0;  // Unique, and not the difference between a put and the value before it.
};

// A transaction or a single call, together with those repeats that must not write again.
struct Call {
  Outcome outcome = Outcome::kUnknown;
  Timestamp earliest_ts = 0;     // The highest timestamp in any answer before it began.
  Timestamp latest_ts = kNever;  // No timestamp was higher when its outcome was reported.
  Timestamp read_ts = 0;
  Timestamp commit_ts = 0;

  std::vector<SpanRead> reads = {};
  bool is_serializable = false;
  std::map<std::string, Timestamp> checks = {};  // The expected version of each key; 0: no value.
  bool has_failed_check = false;
  std::optional<Span> deleted = {};  // Deleted before `changes` apply.
  bool is_atomic = true;             // If false, the call has only `deleted`, and no `commit_ts`.
  std::vector<Change> changes = {};
};

struct CallRules {
  int counter_bits = 0;  // A timestamp without these low bits is a time in milliseconds.
  // A time to live may begin so long before or after its call. Unset if clocks jump.
  std::optional<uint64_t> ttl_error_ms = {};
};

// Returns the first violation as text, or "" if there is none.
std::string CheckCalls(std::vector<Call> calls, const VersionLog& log, const CallRules& rules);

}  // namespace nokv::transactions
