#include "engine/base/fork.h"

#include <mutex>
#include <pthread.h>
#include <vector>

namespace nokv {
namespace {

struct Kept {
  Mutex mutex;
  std::vector<Mutex*> others ABSL_GUARDED_BY(mutex);
};

Kept& TheKept() {
  static Kept* const kept = new Kept;  // Never destroyed: a process may fork at its end.
  return *kept;
}

constinit std::atomic<uint32_t> children_mark{0};

void LockAll() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  Kept& kept = TheKept();
  kept.mutex.Lock();
  for (Mutex* const mutex : kept.others) mutex->Lock();
}

void UnlockAll() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  Kept& kept = TheKept();
  for (Mutex* const mutex : kept.others) mutex->Unlock();
  kept.mutex.Unlock();
}

void BeforeFork() {
  LockAll();
  children_mark.fetch_add(1);
}

void AfterForkInParent() {
  children_mark.fetch_add(1);
  UnlockAll();
}

void AfterForkInChild() {
  internal::fork_count.fetch_add(1);
  UnlockAll();
}

}  // namespace

constinit std::atomic<uint32_t> internal::fork_count{0};

void CountForks() {
  static std::once_flag once;
  std::call_once(once, [] { ::pthread_atfork(BeforeFork, AfterForkInParent, AfterForkInChild); });
}

uint32_t ChildrenMark() { return children_mark.load(); }

void KeepFreeInChildren(Mutex& mutex) {
  CountForks();
  Kept& kept = TheKept();
  MutexLock lock(kept.mutex);
  kept.others.push_back(&mutex);
}

}  // namespace nokv
