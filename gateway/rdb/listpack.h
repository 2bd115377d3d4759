// Reads and writes the formats in which Redis stores small collections: listpacks, intsets, and the
// ziplists and zipmaps of old versions. They are parts of dumps (dump_format.h).
//
//   listpack = bytes:u32 elements:u16 entry... FF     elements is FFFF if there are more
//   entry    = text back_length                       the length of `text` in groups of 7 bits
//
//   ziplist  = bytes:u32 last:u32 elements:u16 entry... FF
//   entry    = previous_length text                   1 byte, or FE and 4 bytes
//
//   intset   = width:u32 elements:u32 integer...      `width` bytes each: 2, 4 or 8; in their order
//
//   zipmap   = fields:u8 (size name size unused:u8 value byte...)... FF
//   size     = 1 byte, or FE and 4 bytes
//
// The first byte of each `text` says whether an integer or a string follows. Numbers are
// little-endian, except in some lengths of strings.
//
// Thread-safety: none.
#pragma once

#include "engine/base/codec.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class ListpackWriter {
 public:
  ListpackWriter();

  void Add(std::string_view text);

  // Adds all elements of another listpack.
  void Append(const ListpackWriter& other);

  size_t size_bytes() const { return bytes_.size(); }

  std::string Finish() &&;

 private:
  std::string bytes_;
  size_t elements_ = 0;
};

// False for three sizes of `text`, the smallest of which is 16,378 bytes. Versions of Redis
// disagree about their `back_length`. ListpackWriter follows Redis 7.0, and CompactReader reads
// both forms.
bool IsPortableInListpack(std::string_view text);

// Returns an empty string if any member is not an integer.
std::string MakeIntset(const std::vector<std::string_view>& members);

enum class CompactForm : uint8_t { kListpack, kZiplist, kIntset, kZipmap };

struct CompactElement {
  std::optional<int64_t> integer = {};
  std::string_view text = {};  // Used if the element is not an integer.
};

// Reads elements one after the other. A copy of a reader goes on from the same place.
class CompactReader {
 public:
  CompactReader() = default;

  // `bytes` must outlive the reader.
  CompactReader(CompactForm form, std::string_view bytes);

  // Never true for damaged bytes, so a loop up to the end notices all damage.
  bool is_done() const { return decoder_.remaining() == 0 && !is_damaged_; }

  // Returns false at the end, or if the bytes are damaged.
  bool Next(CompactElement* element);

 private:
  bool ReadHeader(std::string_view bytes);

  bool has_wrong_count() const { return decoder_.remaining() == 0 && count_ && *count_ != read_; }

  CompactForm form_ = CompactForm::kListpack;
  Decoder decoder_{std::string_view()};
  std::optional<uint32_t> count_;  // The number of elements, if the header has it.
  uint32_t read_ = 0;
  uint32_t width_ = 0;  // The size of each integer of an intset.
  bool is_damaged_ = false;
};

}  // namespace nokv::command
