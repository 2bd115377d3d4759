#include "engine/base/zeroed_memory.h"

#include <sys/mman.h>

namespace nokv {

std::unique_ptr<ZeroedMemory> ZeroedMemory::Allocate(size_t size_bytes) {
  void* const data =
      ::mmap(nullptr, size_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (data == MAP_FAILED) return nullptr;
  ::madvise(data, size_bytes, MADV_HUGEPAGE);  // Only a hint.
  return std::unique_ptr<ZeroedMemory>(new ZeroedMemory(data, size_bytes));
}

ZeroedMemory::~ZeroedMemory() { ::munmap(data_, size_bytes_); }

}  // namespace nokv
