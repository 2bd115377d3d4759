// Holds a copy of one key, for loops that replace it at each step. Unlike with std::string, usual
// keys need no allocation, and a change needs no call into the standard library.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv {

class KeyBuffer {
 public:
  KeyBuffer() {}  // NOLINT(modernize-use-equals-default): "= default" would let `{}` clear inline_.

  KeyBuffer(const KeyBuffer&) = delete;
  KeyBuffer& operator=(const KeyBuffer&) = delete;

  // Valid until the next change.
  std::string_view view() const { return {data_, size_}; }

  void Assign(std::string_view key) { ReplaceAfter(0, key); }

  // Keeps the first `kept` bytes, which must exist, and appends `rest`. `rest` must not be a view
  // of this buffer.
  void ReplaceAfter(size_t kept, std::string_view rest) {
    size_ = kept + rest.size();
    if (size_ > capacity_) Grow(kept);
    char* const to = data_ + kept;
    if (rest.size() >= 16 && rest.size() <= 32) return CopyEnds<16>(rest, to);
    if (rest.size() >= 8 && rest.size() < 16) return CopyEnds<8>(rest, to);
    std::copy(rest.begin(), rest.end(), to);
  }

 private:
  static constexpr size_t kInlineBytes = 64;

  // Copies without a call. The size of `from` must be between `bytes` and `2 * bytes`.
  template <size_t bytes>
  static void CopyEnds(std::string_view from, char* to) {
    std::memcpy(to, from.data(), bytes);
    std::memcpy(to + from.size() - bytes, from.data() + from.size() - bytes, bytes);
  }

  [[gnu::noinline]] void Grow(size_t kept) {
    capacity_ = std::max(size_, 2 * capacity_);
    auto grown = std::make_unique_for_overwrite<char[]>(capacity_);
    std::copy_n(data_, kept, grown.get());
    allocated_ = std::move(grown);
    data_ = allocated_.get();
  }

  char* data_ = inline_;
  size_t size_ = 0;
  size_t capacity_ = kInlineBytes;
  std::unique_ptr<char[]> allocated_;
  char inline_[kInlineBytes];
};

}  // namespace nokv
