// The benchmark's command line.
//
// Invariant: the settings that ParseCommandLine() returns are complete and within bounds.
//
// Thread-safety: values.
#pragma once

#include "benchmark/ycsb/engine.h"
#include "benchmark/ycsb/operations.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::bench {

// Tells a child process to measure one engine once.
struct ChildTask {
  std::string engine;
  int run = 0;
  std::string directory;
  std::string memory_group;  // The control group that the child must join. Empty for none.
  int result_fd = -1;
};

struct Settings {
  std::vector<std::string> engines;
  std::vector<std::string> workloads;
  SyncLevel durability = SyncLevel::kProcess;
  Distribution distribution = Distribution::kZipfian;
  uint32_t threads = 16;
  uint64_t records = 1'000'000;
  uint64_t operations = 1'000'000;
  uint64_t scans = 0;        // Number of operations of workload E.
  uint64_t updates = 0;      // Number of operations of workload U.
  uint64_t update_rate = 0;  // Updates a second in workload U. 0 for as many as possible.
  uint64_t warmup = 100'000;
  uint64_t seconds = 0;  // The longest time of a workload other than the load. 0 for no limit.
  uint32_t value_size = 1000;
  int runs = 3;
  uint64_t memory_bytes = 512ull << 20;
  uint64_t memory_limit_bytes = 0;  // 0 for no limit.
  uint32_t value_threshold_bytes = 0;
  uint64_t seed = 1;
  std::string directory = "nokv-ycsb-data";
  std::string json_file;
  bool keep = false;
  bool progress = false;

  std::optional<ChildTask> child;  // Set only in a child process.
};

// Returns nullopt if the program should exit with `exit_code`: after --help, or after it has
// printed an error.
std::optional<Settings> ParseCommandLine(int argc, char** argv, int* exit_code);

const char* NameOf(SyncLevel durability);

}  // namespace nokv::bench
