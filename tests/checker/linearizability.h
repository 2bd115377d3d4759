// Checks whether a history could have come from an object that does one thing at a time.
//
// Such a history is linearizable: each operation can be placed at one moment between its call and
// its end, so that in the order of these moments every result agrees with the model (Herlihy and
// Wing, 1990). An operation of unknown outcome may be placed between its call and the report of
// that outcome, or nowhere.
//
// Each key is checked by itself: a history is linearizable if each key's part is
// (P-compositionality, Horn and Kroening, 2015). The search is that of Wing and Gong (1993), and
// remembers the configurations that failed (Lowe, 2017). README.md says what else makes it shorter.
//
// Thread-safety: pure, except for the clock that it is given.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "tests/checker/history.h"
#include "tests/checker/model.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::checker {

struct Limits {
  absl::Duration time_max = absl::Seconds(60);  // For all keys together.
  size_t memory_bytes_max = size_t{1} << 30;    // For the search of one key.
};

enum class Verdict : uint8_t {
  kLinearizable,
  kNotLinearizable,
  kUnknown,  // A limit was reached first. Never treat this as a pass.
};

// Why the operations of one key have no valid order.
struct BadKey {
  std::string key;
  // The key's operations, ordered by call, up to the last moment that any order reached. Even these
  // have no valid order.
  History operations;
  // A valid order that gets as far as possible, as indices into `operations`. `stuck` is the
  // operation whose end this order can't pass.
  std::vector<size_t> order;
  size_t stuck = 0;
};

struct Report {
  Verdict verdict = Verdict::kLinearizable;
  size_t operations = 0;
  size_t keys = 0;
  uint64_t steps = 0;                     // Steps of the search.
  std::optional<BadKey> bad;              // The bad key with the fewest operations.
  std::vector<std::string> unknown_keys;  // Keys whose search reached a limit.
};

using ModelFactory = std::function<std::unique_ptr<Model>()>;  // Makes the model of one key.

// InvalidArgument if the model does not have an operation, or if an operation ends before its call.
absl::StatusOr<Report> CheckLinearizable(const History& history, const ModelFactory& new_model,
                                         Clock& clock, const Limits& limits = {});

// For people: the verdict, and the bad key's operations by call, with their places in the order.
std::string Describe(const Report& report);

}  // namespace nokv::checker
