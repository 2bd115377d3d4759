// Dry runs find many missing keys for one request. A dry runs all commands of a transaction
// from the beginning without waiting for data, and has no effect (Keyspace::is_dry_run()).
//
// A dry run is allowed when the waits since the last one have cost as much as it will. So dry runs
// at most double the cost of the waits, and the work of a command stays linear.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/fetcher.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>

namespace nokv::cluster {

class DryRuns {
 public:
  // Call this before each wait. `steps` is the work of the real run so far.
  bool IsWorthIt(size_t steps) {
    ++waits_;
    if (is_first_ || (was_fruitful_ && free_dry_runs_ > 0)) return true;
    return waits_ * kStepsPerWait >= std::max(steps, last_steps_);
  }

  // A script may never end over wrong data.
  static size_t StepsMax(size_t real_steps) { return kStepsMin + 2 * real_steps; }

  // `found` is the number of keys and pages that the dry run has added to the request.
  void NoteDryRun(size_t steps, size_t found) {
    if (was_fruitful_ && free_dry_runs_ > 0) --free_dry_runs_;
    is_first_ = false;
    was_fruitful_ = found * kStepsPerWait >= steps;
    last_steps_ = steps;
    waits_ = 0;
  }

 private:
  static constexpr size_t kStepsPerWait = 64;  // An estimate of the time for a round trip.
  static constexpr size_t kStepsMin = 100'000;

  bool is_first_ = true;
  bool was_fruitful_ = false;  // The last dry run has saved more than it has cost.
  int free_dry_runs_ = 16;     // After a fruitful dry run, the next one needs no waits.
  size_t last_steps_ = 0;
  size_t waits_ = 0;
};

class DryRunFetcher final : public Fetcher {
 public:
  // `check` is called now and then, and may end the dry run.
  DryRunFetcher(size_t steps_max, std::function<absl::Status()> check)
      : steps_max_(steps_max), check_(std::move(check)) {}

  size_t steps() const { return steps_; }

  bool is_dry_run() const override { return true; }

  absl::Status RequireSnapshot() override { return absl::OkStatus(); }

  bool may_read_newest() const override { return false; }

  absl::Status Await(absl::FunctionRef<bool()> /*has_arrived*/) override {
    return absl::CancelledError("a dry run does not wait");
  }

  absl::Status Step(size_t steps) override {
    const bool is_time = (steps_ + steps) / kStepsPerCheck != steps_ / kStepsPerCheck;
    steps_ += steps;
    has_ended_ = has_ended_ || steps_ > steps_max_ || (is_time && !check_().ok());
    return has_ended_ ? absl::OutOfRangeError("the dry run has ended") : absl::OkStatus();
  }

  absl::StatusOr<std::optional<backend::AddOutcome>> Add(const std::string& /*key*/,
                                                         int64_t /*delta*/) override {
    return std::nullopt;
  }

  uint64_t waited_nanos() const override { return 0; }

  static constexpr size_t kStepsPerCheck = 256;

 private:
  const size_t steps_max_;
  const std::function<absl::Status()> check_;
  size_t steps_ = 0;
  bool has_ended_ = false;
};

}  // namespace nokv::cluster
