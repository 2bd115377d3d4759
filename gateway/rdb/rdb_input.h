// Decodes the lengths and strings of dumps and RDB files (dump_format.h).
//
// After the first failure, status() has its cause, and all reads return zeros or nothing. So a loop
// over a count from the input must also check ok(). A length from the input never causes an
// allocation before the bytes have arrived.
//
// Thread-safety: none.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/status.h"
#include "gateway/rdb/byte_source.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

// A string whose header has been read.
struct OpenRdbString {
  uint64_t size = 0;
  uint64_t left = 0;         // The bytes that Continue() has not returned yet.
  uint64_t packed_left = 0;  // The remaining bytes of input, if the string is packed with LZF.
  std::optional<int32_t> integer = {};
};

class RdbInput {
 public:
  // LZF repeats bytes from at most this far back.
  static constexpr size_t kWindowBytes = 8192;

  // Asks `source` only for bytes that it needs, so other data may follow on a connection.
  explicit RdbInput(ByteSource& source) : source_(&source) {}

  explicit RdbInput(std::string_view bytes)
      : start_(bytes.data()), next_(start_), end_(start_ + bytes.size()) {}

  bool ok() const { return status_.ok(); }

  const absl::Status& status() const { return status_; }

  // These tell the input's own failures from those of the source.
  bool is_damaged() const { return is_damaged_; }

  bool is_truncated() const { return is_truncated_; }

  // Fails with DataLoss, unless the input has failed before.
  void Refuse(std::string_view cause);

  uint64_t offset() const { return start_offset_ + static_cast<uint64_t>(next_ - start_); }

  // The checksum of all bytes that were read from the source.
  uint64_t Checksum() const;

  uint8_t Byte() { return next_ != end_ || Fill() ? static_cast<uint8_t>(*next_++) : 0; }

  void Copy(char* to, size_t size);

  // Little-endian.
  template <typename Number>
  Number Fixed() {
    char bytes[sizeof(Number)];
    Copy(bytes, sizeof(bytes));
    return LoadFixed<Number>(bytes);
  }

  uint64_t Length() { return LengthAfter(Byte()); }

  void SkipLengths(int count);
  void Skip(uint64_t size);

  // Appends a whole string, which may have up to 1 GiB.
  void AppendString(std::string* out);

  // AppendString() then fails with ResourceExhausted instead of unpacking `out` beyond `bytes`.
  void set_unpacked_bytes_max(size_t bytes) { unpacked_bytes_max_ = bytes; }

  void ReadString(std::string* out) {
    out->clear();
    AppendString(out);
  }

  void SkipString() { SkipString(BeginString()); }

  // These read a string in parts. Continue() appends about `bytes` bytes. `out` must still end with
  // the last kWindowBytes bytes of the earlier parts.
  OpenRdbString BeginString();
  void Continue(OpenRdbString* text, size_t bytes, std::string* out);
  void SkipString(const OpenRdbString& text);

 private:
  bool Fill();
  void Fail(absl::Status status);
  std::string_view Some(uint64_t size_max);
  uint64_t LengthAfter(uint8_t head);
  void Unpack(OpenRdbString* text, size_t bytes, std::string* out);

  ByteSource* source_ = nullptr;
  const char* start_ = nullptr;  // The start of the current buffer.
  const char* next_ = nullptr;
  const char* end_ = nullptr;
  uint64_t start_offset_ = 0;
  uint64_t start_checksum_ = 0;  // Covers the bytes before `start_`.
  size_t unpacked_bytes_max_ = SIZE_MAX;
  absl::Status status_;
  bool is_damaged_ = false;
  bool is_truncated_ = false;
};

}  // namespace nokv::command
