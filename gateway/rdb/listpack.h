// Reads and writes the formats in which Redis stores small collections: listpacks, intsets, and the
// ziplists of versions before 7.0. They are parts of dumps (dump_format.h).
//
//   listpack = bytes:u32 elements:u16 entry... FF     elements is FFFF if there are more
//   entry    = text back_length                       the length of `text` in groups of 7 bits
//
//   ziplist  = bytes:u32 last:u32 elements:u16 entry... FF
//   entry    = previous_length text                   1 byte, or FE and 4 bytes
//
//   intset   = width:u32 elements:u32 integer...      `width` bytes each: 2, 4 or 8; in their order
//
// The first byte of each `text` says whether an integer or a string follows. Numbers are
// little-endian, except in some lengths of strings.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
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

// Returns an empty string if any member is not an integer.
std::string MakeIntset(const std::vector<std::string_view>& members);

// These return nullopt if the bytes are damaged.
std::optional<std::vector<std::string>> ReadIntset(std::string_view bytes);
std::optional<std::vector<std::string>> ReadListpack(std::string_view bytes);
std::optional<std::vector<std::string>> ReadZiplist(std::string_view bytes);

}  // namespace nokv::command
