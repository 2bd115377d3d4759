// Lets ThreadSanitizer check programs that use a gRPC which was built without it. Such a build
// links this file into each program with gRPC, where its functions replace those of the library.
#include <grpc/grpc.h>

#include <dlfcn.h>

// NOLINTBEGIN: the sanitizer and gRPC choose these names.
extern "C" {
void __tsan_acquire(void* address);
void __tsan_release(void* address);

// The sanitizer sees gRPC's calls of memcpy(), free() and our templates, but not its locks.
const char* __tsan_default_options() { return "ignore_interceptors_accesses=1"; }

const char* __tsan_default_suppressions() { return "race:libgrpc\nrace:libgpr\n"; }
}

// The start of an operation happens before its tag leaves the completion queue.
bool grpc_cq_begin_op(grpc_completion_queue* queue, void* tag) {
  static const auto begin = reinterpret_cast<decltype(&grpc_cq_begin_op)>(
      dlsym(RTLD_NEXT, "_Z16grpc_cq_begin_opP21grpc_completion_queuePv"));
  if (tag != nullptr) __tsan_release(tag);
  return begin(queue, tag);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                      void* reserved) {
  static const auto next = reinterpret_cast<decltype(&grpc_completion_queue_next)>(
      dlsym(RTLD_NEXT, "grpc_completion_queue_next"));
  const grpc_event event = next(queue, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE && event.tag != nullptr) __tsan_acquire(event.tag);
  return event;
}

// NOLINTEND
