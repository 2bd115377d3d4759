#include "engine/base/zeroed_memory.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <sys/mman.h>

namespace nokv {
namespace {

constexpr size_t kHugePageBytes = 2 << 20;

// Freed blocks of one huge page. Memtables take such blocks under the write lock, and the first use
// of a new huge page takes up to 4 ms in a virtual machine. There is no lock here, so that a forked
// child can't find one locked.
constinit std::array<std::atomic<void*>, 8> kept_pages{};

void* TakeKeptPage() {
  for (std::atomic<void*>& kept : kept_pages) {
    void* const page = kept.exchange(nullptr);
    if (page == nullptr) continue;
    // The system no longer takes back a page that was written to.
    if (::mprotect(page, kHugePageBytes, PROT_READ | PROT_WRITE) == 0) {
      return std::memset(page, 0, kHugePageBytes);
    }
    ::munmap(page, kHugePageBytes);
  }
  return nullptr;
}

bool KeepPage(void* page) {
  // The system may take the page back when it needs memory. A stale pointer into it faults.
  if (::madvise(page, kHugePageBytes, MADV_FREE) != 0) return false;
  if (::mprotect(page, kHugePageBytes, PROT_NONE) != 0) return false;
  for (std::atomic<void*>& kept : kept_pages) {
    void* empty = nullptr;
    if (kept.compare_exchange_strong(empty, page)) return true;
  }
  return false;
}

void* Map(size_t size_bytes) {
  // Huge pages need aligned addresses. Linux aligns a mapping by itself only from version 6.7 on.
  const size_t extra = size_bytes % kHugePageBytes == 0 ? kHugePageBytes : 0;
  void* const mapped = ::mmap(nullptr, size_bytes + extra, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return nullptr;
  const size_t before = extra == 0 ? 0 : (0 - reinterpret_cast<uintptr_t>(mapped)) % extra;
  char* const data = static_cast<char*>(mapped) + before;
  if (before > 0) ::munmap(mapped, before);
  if (extra > 0) ::munmap(data + size_bytes, extra - before);
  ::madvise(data, size_bytes, MADV_HUGEPAGE);  // Only a hint.
  return data;
}

}  // namespace

std::unique_ptr<ZeroedMemory> ZeroedMemory::Allocate(size_t size_bytes) {
  void* data = size_bytes == kHugePageBytes ? TakeKeptPage() : nullptr;
  if (data == nullptr) data = Map(size_bytes);
  if (data == nullptr) return nullptr;
  return std::unique_ptr<ZeroedMemory>(new ZeroedMemory(data, size_bytes));
}

ZeroedMemory::~ZeroedMemory() {
  if (size_bytes_ != kHugePageBytes || !KeepPage(data_)) ::munmap(data_, size_bytes_);
}

}  // namespace nokv
