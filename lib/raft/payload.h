// The bytes of an entry in one reference-counted block, which all holders of the entry share.
//
// An entry is encoded once. The tail of the log, the batch for the durable log, the messages to all
// followers and the apply queue share its bytes through handles of 8 bytes. A std::shared_ptr<const
// std::string> would need 16 bytes, two allocations and two pointer dereferences. An absl::Cord
// would need 16 bytes, and readers would have to flatten its tree.
//
// Thread-safety: the bytes never change. Several threads may copy and destroy handles to the same
// bytes, but each handle belongs to one thread at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace nokv::raft {

class Payload {
 public:
  Payload() = default;
  explicit Payload(std::string_view bytes);

  Payload(const Payload& other) : block_(other.block_) {
    if (block_ != nullptr) block_->references.fetch_add(1, std::memory_order_relaxed);
  }

  Payload(Payload&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}

  Payload& operator=(Payload other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }

  ~Payload() {
    if (block_ != nullptr) Release();
  }

  // Valid while any handle to the same bytes exists.
  std::string_view view() const {
    if (block_ == nullptr) return {};
    return {reinterpret_cast<const char*>(block_ + 1), block_->size};
  }

  size_t size() const { return block_ == nullptr ? 0 : block_->size; }

  bool empty() const { return block_ == nullptr; }

  friend bool operator==(const Payload& a, const Payload& b) {
    return a.block_ == b.block_ || a.view() == b.view();
  }

 private:
  struct Block {  // The header; the bytes follow it.
    std::atomic<uint32_t> references;
    size_t size;
  };

  void Release();

  Block* block_ = nullptr;
};

}  // namespace nokv::raft
