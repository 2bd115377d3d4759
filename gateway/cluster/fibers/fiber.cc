#include "gateway/cluster/fibers/fiber.h"

#include "engine/base/check.h"

#include <sys/mman.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#elif defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

namespace nokv::cluster {
namespace {

constexpr size_t kGuardBytes = 64 << 10;  // At least a page on all machines.

thread_local Fiber* resumed_fiber = nullptr;  // makecontext() can't pass a pointer.

#ifdef __SANITIZE_ADDRESS__
constexpr auto kBeginSwitch = __sanitizer_start_switch_fiber;
constexpr auto kEndSwitch = __sanitizer_finish_switch_fiber;
#else
constexpr auto kBeginSwitch = [](void**, const void*, size_t) {};
constexpr auto kEndSwitch = [](void*, const void**, size_t*) {};
#endif

}  // namespace

absl::StatusOr<std::unique_ptr<Fiber>> Fiber::Create() {
  void* const stack = ::mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
  if (stack == MAP_FAILED) return ResourceExhaustedError("no memory for the stack of a command");
  std::unique_ptr<Fiber> fiber(new Fiber(static_cast<char*>(stack)));
  ::madvise(stack, kStackBytes, MADV_NOHUGEPAGE);
  if (::mprotect(stack, kGuardBytes, PROT_NONE) != 0 || ::getcontext(&fiber->own_) != 0) {
    return ResourceExhaustedError("no memory for the stack of a command");
  }
  fiber->own_.uc_stack.ss_sp = stack;
  fiber->own_.uc_stack.ss_size = kStackBytes;
  ::makecontext(&fiber->own_, Main, 0);
  return fiber;
}

Fiber::~Fiber() {
#ifdef __SANITIZE_ADDRESS__
  ASAN_UNPOISON_MEMORY_REGION(stack_, kStackBytes);  // Main() never returns.
#elif defined(__SANITIZE_THREAD__)
  if (tsan_fiber_ != nullptr) __tsan_destroy_fiber(tsan_fiber_);
#endif
  ::munmap(stack_, kStackBytes);
}

void Fiber::Main() {
  Fiber& fiber = *resumed_fiber;
  kEndSwitch(nullptr, &fiber.caller_stack_, &fiber.caller_stack_bytes_);
  while (true) {
    fiber.function_();
    fiber.function_ = nullptr;
    fiber.Suspend();
  }
}

bool Fiber::Resume() {
  resumed_fiber = this;
  void* saved = nullptr;
  kBeginSwitch(&saved, stack_, kStackBytes);
#ifdef __SANITIZE_THREAD__
  void* const tsan_caller = __tsan_get_current_fiber();
  if (tsan_fiber_ == nullptr) tsan_fiber_ = __tsan_create_fiber(0);
  __tsan_switch_to_fiber(tsan_fiber_, 0);
#endif
  const int result = ::swapcontext(&caller_, &own_);
#ifdef __SANITIZE_THREAD__
  __tsan_switch_to_fiber(tsan_caller, 0);
#endif
  kEndSwitch(saved, nullptr, nullptr);
  NOKV_CHECK(result == 0);
  return function_ == nullptr;
}

void Fiber::Suspend() {
  void* saved = nullptr;
  kBeginSwitch(&saved, caller_stack_, caller_stack_bytes_);
  const int result = ::swapcontext(&own_, &caller_);
  kEndSwitch(saved, &caller_stack_, &caller_stack_bytes_);
  NOKV_CHECK(result == 0);
}

}  // namespace nokv::cluster
