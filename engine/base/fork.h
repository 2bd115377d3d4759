// Detects that the process was forked after it opened a database. A child has a copy of the memory,
// but none of the threads, and it shares the open files.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <atomic>
#include <cstdint>

namespace nokv {

namespace internal {
extern std::atomic<uint32_t> fork_count;
}

// Starts counting forks. Call it before you store a ForkCount().
void CountForks();

// Returns a number that differs between a child and its parent. Cheap enough for every write.
inline uint32_t ForkCount() { return internal::fork_count.load(std::memory_order_relaxed); }

// Returns a number that changes in the parent with each fork. It is odd during a fork.
uint32_t ChildrenMark();

// Locks `mutex` during every fork, so that it is free in the child. Only for process-wide mutexes
// that are never destroyed. No thread may hold two such mutexes at once.
void KeepFreeInChildren(Mutex& mutex);

}  // namespace nokv
