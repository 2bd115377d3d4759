#include "engine/base/zeroed_memory.h"

#include <cstdint>
#include <sys/mman.h>

namespace nokv {

std::unique_ptr<ZeroedMemory> ZeroedMemory::Allocate(size_t size_bytes) {
  // Huge pages need aligned addresses. Linux aligns a mapping by itself only from version 6.7 on.
  constexpr size_t kHugePageBytes = 2 << 20;
  const size_t extra = size_bytes % kHugePageBytes == 0 ? kHugePageBytes : 0;
  void* const mapped = ::mmap(nullptr, size_bytes + extra, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return nullptr;
  const size_t before = extra == 0 ? 0 : (0 - reinterpret_cast<uintptr_t>(mapped)) % extra;
  char* const data = static_cast<char*>(mapped) + before;
  if (before > 0) ::munmap(mapped, before);
  if (extra > 0) ::munmap(data + size_bytes, extra - before);
  ::madvise(data, size_bytes, MADV_HUGEPAGE);  // Only a hint.
  return std::unique_ptr<ZeroedMemory>(new ZeroedMemory(data, size_bytes));
}

ZeroedMemory::~ZeroedMemory() { ::munmap(data_, size_bytes_); }

}  // namespace nokv
