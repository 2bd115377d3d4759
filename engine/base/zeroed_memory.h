// A large block of zeroed memory, for a table that is used at random places. It has huge pages if
// the system grants them, so that a lookup seldom waits for the translation of its address. New
// pages take memory only once they are used.
//
// The process keeps up to eight freed blocks of 2 MiB for reuse. The system takes them back when it
// needs memory.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <memory>

namespace nokv {

class ZeroedMemory {
 public:
  // Returns null if there is not enough memory.
  static std::unique_ptr<ZeroedMemory> Allocate(size_t size_bytes);

  ~ZeroedMemory();

  ZeroedMemory(const ZeroedMemory&) = delete;
  ZeroedMemory& operator=(const ZeroedMemory&) = delete;

  void* data() const { return data_; }  // Aligned to a page.

 private:
  ZeroedMemory(void* data, size_t size_bytes) : data_(data), size_bytes_(size_bytes) {}

  void* const data_;
  const size_t size_bytes_;
};

}  // namespace nokv
