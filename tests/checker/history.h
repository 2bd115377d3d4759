// Operations of clients and their results: the input of the checker, and its text form.
//
// Any number of processes that share a clock write the text form while they run: one line before an
// operation is sent, and one when its outcome is known. The history of a process that was killed is
// valid too. Grammar: README.md.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::checker {

// Time of a clock that all clients share and that never goes back. Operations that meet at equal
// times count as concurrent.
using Time = uint64_t;

inline constexpr Time kNever = UINT64_MAX;

using Value = std::optional<std::string>;  // Unset: the key is absent.

enum class OperationKind : uint8_t { kGet, kPut, kDelete, kCas, kIncr };

std::string_view KindName(OperationKind kind);

// One operation of one client. A history omits operations that certainly had no effect.
struct Operation {
  uint64_t client = 0;
  Time call = 0;
  Time end = kNever;       // kNever: unknown outcome. It happens until `reported`, or never.
  Time reported = kNever;  // When the database reported an unknown outcome; kNever: it hasn't.

  OperationKind kind = OperationKind::kGet;
  std::string key = {};
  Value expected = {};     // For a cas.
  std::string value = {};  // For a put or cas: what it writes.
  int64_t delta = 0;       // For an incr.

  // Results, when the outcome is known.
  Value found = {};  // For a get.
  // For a cas and an incr: whether it wrote. For a delete, if known: whether the key existed.
  std::optional<bool> did = {};
  int64_t sum = 0;  // For an incr: the new value.

  bool is_known() const { return end != kNever; }

  bool operator==(const Operation&) const = default;
};

using History = std::vector<Operation>;

inline constexpr std::string_view kHistoryHeader = "nokv-history 1\n";

// The line that a client writes before it sends the operation.
std::string CallLine(const Operation& operation);

// The line that a client writes after the operation: its result at `end`, or that its outcome is
// unknown. Empty if nothing was reported.
std::string EndLine(const Operation& operation);

// Header and lines, in order of time.
std::string FormatHistory(const History& history);

// Adds the operations of one file to `history`. Ignores a last line without its end of line, which
// a killed process leaves. InvalidArgument with the number of the line if it can't be read, a
// client has two operations at once, or its times go back.
absl::Status ParseHistory(std::string_view text, History& history);

// For people: `get "k" -> "v"`.
std::string Describe(const Operation& operation);

}  // namespace nokv::checker
