#include "engine/base/zeroed_memory.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <string_view>
#include <sys/mman.h>
#include <thread>
#include <vector>

namespace nokv::zeroed_memory_test {
namespace {

constexpr size_t kHugePageBytes = 2 << 20;

bool HasOnly(const ZeroedMemory& memory, size_t size, char byte) {
  const std::string_view bytes(static_cast<const char*>(memory.data()), size);
  return bytes.front() == byte && bytes.substr(1) == bytes.substr(0, size - 1);
}

TEST_CASE("blocks are zero and separate, also after others were freed", "[zeroed_memory]") {
  const size_t size = GENERATE(size_t{4096}, kHugePageBytes, 2 * kHugePageBytes);
  for (int round = 0; round < 3; ++round) {
    std::vector<std::unique_ptr<ZeroedMemory>> blocks;
    for (int i = 0; i < 12; ++i) {
      blocks.push_back(ZeroedMemory::Allocate(size));
      REQUIRE(blocks.back() != nullptr);
      CHECK(HasOnly(*blocks.back(), size, 0));
      std::memset(blocks.back()->data(), 'x', size);
    }
  }
}

TEST_CASE("few freed blocks are kept, and they are used again", "[zeroed_memory]") {
  std::vector<std::unique_ptr<ZeroedMemory>> blocks(20);
  std::vector<void*> kept;
  for (auto& block : blocks) {
    block = ZeroedMemory::Allocate(kHugePageBytes);
    kept.push_back(block->data());
  }
  blocks.clear();
  std::erase_if(kept, [](void* data) { return ::msync(data, kHugePageBytes, MS_ASYNC) != 0; });
  CHECK(kept.size() == 8);
  CHECK(std::ranges::count(kept, ZeroedMemory::Allocate(kHugePageBytes)->data()) == 1);
}

TEST_CASE("threads never share a block", "[zeroed_memory]") {
  std::atomic<int> wrong{0};
  std::vector<std::thread> threads;
  for (const char mark : {'a', 'b', 'c', 'd'}) {
    threads.emplace_back([&wrong, mark] {
      for (int i = 0; i < 30; ++i) {
        const std::unique_ptr<ZeroedMemory> block = ZeroedMemory::Allocate(kHugePageBytes);
        if (!HasOnly(*block, kHugePageBytes, 0)) ++wrong;
        std::memset(block->data(), mark, kHugePageBytes);
        if (!HasOnly(*block, kHugePageBytes, mark)) ++wrong;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  CHECK(wrong.load() == 0);
}

}  // namespace
}  // namespace nokv::zeroed_memory_test
