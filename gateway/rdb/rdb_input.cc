#include "gateway/rdb/rdb_input.h"

#include "gateway/rdb/crc64.h"
#include "gateway/rdb/dump_format.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint64_t kWholeRdbStringBytesMax = 1 << 30;  // Redis makes no larger listpack.
constexpr uint64_t kUnpackStepBytes = 16 << 10;

// An item of LZF has `size` literal bytes if `distance` is 0. Otherwise it repeats earlier output.
struct LzfItem {
  size_t size = 0;
  size_t distance = 0;
  size_t packed_bytes = 0;
};

// If the first byte is below 32, one more byte than this number follows literally. Otherwise it has
// 3 bits of the size and 5 bits of the distance.
LzfItem ReadLzfItem(RdbInput& input) {
  const size_t head = input.Byte();
  if (head < 32) return {.size = head + 1, .distance = 0, .packed_bytes = head + 2};
  const bool is_long = head >> 5 == 7;
  const size_t size = (head >> 5) + 2 + (is_long ? input.Byte() : 0);
  return {.size = size,
          .distance = ((head & 31) << 8 | input.Byte()) + 1,
          .packed_bytes = is_long ? 3u : 2u};
}

// Copies `size` bytes from `distance` bytes before. If the ranges overlap, the bytes repeat.
void RepeatBytes(char* to, size_t size, size_t distance) {
  const char* const from = to - distance;
  for (const char* const end = to + size; to != end;) {
    const auto count = static_cast<size_t>(std::min(end - to, to - from));
    std::memcpy(to, from, count);
    to += count;
  }
}

}  // namespace

void RdbInput::Fail(absl::Status status) {
  status_ = std::move(status);
  end_ = next_;
}

void RdbInput::Refuse(std::string_view cause) {
  if (!ok()) return;
  is_damaged_ = true;
  Fail(DataLossError("{}", cause));
}

uint64_t RdbInput::Checksum() const {
  return Crc64({start_, static_cast<size_t>(next_ - start_)}, start_checksum_);
}

// Replaces the buffer, which must be used up. Returns false if there are no more bytes.
bool RdbInput::Fill() {
  if (!ok()) return false;
  if (source_ != nullptr) {
    start_checksum_ = Checksum();
    start_offset_ = offset();
    start_ = next_ = end_ = nullptr;
    const absl::StatusOr<std::string_view> bytes = source_->Read();
    if (!bytes.ok()) {
      Fail(bytes.status());
      return false;
    }
    start_ = next_ = bytes->data();
    end_ = start_ + bytes->size();
    if (!bytes->empty()) return true;
  }
  is_truncated_ = true;
  Fail(DataLossError("the data ends early"));
  return false;
}

// Returns at least one byte, unless the input fails.
std::string_view RdbInput::Some(uint64_t size_max) {
  if (next_ == end_ && !Fill()) return {};
  const std::string_view bytes(next_, std::min(size_max, static_cast<uint64_t>(end_ - next_)));
  next_ += bytes.size();
  return bytes;
}

void RdbInput::Copy(char* to, size_t size) {
  while (size > 0) {
    const std::string_view bytes = Some(size);
    if (bytes.empty()) {
      std::memset(to, 0, size);
      return;
    }
    std::memcpy(to, bytes.data(), bytes.size());
    to += bytes.size();
    size -= bytes.size();
  }
}

void RdbInput::Skip(uint64_t size) {
  while (size > 0 && ok()) size -= Some(size).size();
}

void RdbInput::SkipLengths(int count) {
  for (int i = 0; i < count; ++i) Length();
}

uint64_t RdbInput::LengthAfter(uint8_t head) {
  if (head < 0x40) return head;
  if (head < 0x80) return (head & 0x3fu) << 8 | Byte();
  if (head == dump_heads::kLength32) return __builtin_bswap32(Fixed<uint32_t>());
  if (head == dump_heads::kLength64) return __builtin_bswap64(Fixed<uint64_t>());
  Refuse("a length has an unknown encoding");
  return 0;
}

OpenRdbString RdbInput::BeginString() {
  OpenRdbString text;
  switch (const uint8_t head = Byte()) {
    case dump_heads::kInt8:
      text.integer = Fixed<int8_t>();
      break;
    case dump_heads::kInt16:
      text.integer = Fixed<int16_t>();
      break;
    case dump_heads::kInt32:
      text.integer = Fixed<int32_t>();
      break;
    case dump_heads::kPacked:
      text.packed_left = Length();
      text.size = text.left = Length();
      if ((text.packed_left == 0) != (text.size == 0)) Refuse("a compressed string is empty");
      break;
    default:
      text.size = text.left = LengthAfter(head);
  }
  return text;
}

void RdbInput::Continue(OpenRdbString* text, size_t bytes, std::string* out) {
  if (text->packed_left > 0) return Unpack(text, bytes, out);
  if (text->integer) {
    const fmt::format_int digits(*text->integer);
    out->append(digits.data(), digits.size());
    return;
  }
  while (text->left > 0 && bytes > 0 && ok()) {
    const std::string_view some = Some(std::min<uint64_t>(text->left, bytes));
    out->append(some);
    text->left -= some.size();
    bytes -= some.size();
  }
}

void RdbInput::Unpack(OpenRdbString* text, size_t bytes, std::string* out) {
  const size_t begin = out->size();
  size_t used = begin;
  while (text->left > 0 && used - begin < bytes && ok()) {
    const LzfItem item = ReadLzfItem(*this);
    if (item.packed_bytes > text->packed_left || item.size > text->left ||
        item.distance > text->size - text->left) {
      Refuse("a compressed string can't be unpacked");
      break;
    }
    if (used + item.size > out->size()) out->resize(used + std::min(text->left, kUnpackStepBytes));
    if (item.distance == 0) {
      Copy(out->data() + used, item.size);
    } else {
      RepeatBytes(out->data() + used, item.size, item.distance);
    }
    used += item.size;
    text->left -= item.size;
    text->packed_left -= item.packed_bytes;
    if ((text->left == 0) != (text->packed_left == 0)) {
      Refuse("a compressed string has the wrong length");
    }
  }
  out->resize(used);
}

void RdbInput::AppendString(std::string* out) {
  OpenRdbString text = BeginString();
  if (text.size > kWholeRdbStringBytesMax) return Refuse("a string claims more than 1 GiB");
  if (ok() && text.packed_left > 0 && out->size() + text.size > unpacked_bytes_max_) {
    return Fail(ResourceExhaustedError("a compressed string has {} bytes", text.size));
  }
  Continue(&text, SIZE_MAX, out);
}

void RdbInput::SkipString(const OpenRdbString& text) {
  Skip(text.packed_left > 0 ? text.packed_left : text.left);
}

}  // namespace nokv::command
