// Runs clients in a closed loop: each client waits for a reply before it sends its next operation.
// With a rate, operations begin at even intervals instead.
//
// Every value that a get returns is compared with the expected one, so that wrong replies don't
// count as speed. Values that transactions read are not compared.
//
// Thread-safety: one run at a time; operations end on the target's threads.
#pragma once

#include "benchmark/cluster/target.h"
#include "benchmark/ycsb/histogram.h"
#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace nokv::bench {

struct Records {
  uint64_t count = 100'000;
  size_t value_bytes = 1000;
};

enum class Operation : uint8_t {
  kGet,
  kPut,
  // Reads two records, then writes them and a third one. The three records are neighbours (near),
  // or each is in another third of all records (far).
  kTxnNear,
  kTxnFar,
  kOrders,  // See shop.h. The run has a failure if the books don't add up.
};

struct Load {
  Operation operation = Operation::kGet;
  size_t clients = 1;
  absl::Duration warmup = absl::Seconds(1);
  absl::Duration measured = absl::Seconds(5);
  uint64_t seed = 1;
  // Operations a second by all clients together; 0: as many as they can. If all clients are busy,
  // an operation waits for one, and this wait counts.
  double rate = 0;
  const std::atomic<bool>* is_interrupted = nullptr;  // Once true, the measured time is over.
};

struct LoadResult {
  uint64_t operations = 0;
  uint64_t failures = 0;
  uint64_t conflicts = 0;  // Repeated transactions. Their time counts.
  std::string first_failure = {};
  double seconds = 0;
  Histogram nanos = {};
};

std::string KeyOf(uint64_t record);

// The value begins with the key, so that no two records have the same value.
std::string ValueOf(uint64_t record, size_t bytes);

struct FillOptions {
  size_t clients = 1;
  uint64_t batch_records = 1;  // More than one are written by a transaction.
};

// Writes every record once. Stops at the first write that still fails after several attempts.
absl::Status Fill(Target& target, const Records& records, const FillOptions& options);

// Records are chosen evenly at random. Calls `mark` when the measured time begins and when it ends.
LoadResult Run(Target& target, Clock& clock, const Records& records, const Load& load,
               const std::function<void()>& mark);

}  // namespace nokv::bench
