// Access to jemalloc. In a process with another allocator, these functions change nothing.
//
// Thread-safety: safe, except FitAllocatorTo().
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

// Returns jemalloc's own report. With another allocator, returns a text that there is none.
std::string AllocatorReport();

}  // namespace nokv::daemon
