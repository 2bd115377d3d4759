// Access to jemalloc. In a process with another allocator, these functions change nothing.
//
// Thread-safety: safe, except FitAllocatorTo() and RetainedMemory.
#pragma once

#include <cstdint>
#include <string>

namespace nokv::daemon {

// jemalloc keeps freed memory for ten seconds, to use it again. While a database is written, that
// is about 60 MiB, enough to get a process in a small container killed. So with a limit below 512
// MiB, memory that other threads free returns to the system at once. The calling thread keeps its
// memory for 100 ms: without that, a gateway sends large replies at a third of the speed. Call this
// before any thread starts.
void FitAllocatorTo(uint64_t memory_limit_bytes);

// Returns unused memory to the system.
void PurgeMemory();

struct ResidentMemory {
  uint64_t bytes = 0;
  uint64_t file_bytes = 0;  // A part of `bytes`.
};

ResidentMemory ReadResidentMemory();

// Returns the resident memory of this process without mapped files, or 0 if that is unknown.
uint64_t OwnMemoryBytes();

// Limits the freed memory that jemalloc keeps. After a burst of large values that can be hundreds
// of MiB, and returning every page at once would be slow.
class RetainedMemory {
 public:
  // `budget_bytes` is the memory of the whole process.
  explicit RetainedMemory(uint64_t budget_bytes) : budget_bytes_(budget_bytes) {}

  // Above half of the budget, purges whenever the process has grown by a sixteenth of it. Call this
  // about every 100 ms.
  void Check();

 private:
  const uint64_t budget_bytes_;
  uint64_t least_bytes_ = 0;  // Since the last purge.
};

// Returns jemalloc's own report. With another allocator, returns a text that there is none.
std::string AllocatorReport();

}  // namespace nokv::daemon
