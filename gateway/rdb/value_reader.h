// Reads the values of dumps and RDB files in parts. dump_format.h has the types of Redis 7.0, and
// stream_reader.h the later streams. These are the others:
//
//   type            value
//   7               length (length item)... 00        a module's ID and its items
//   9               string                            hash: a zipmap
//   20              string                            set: a listpack
//   22, 24          [u64] length (length string string)...     hash: expiry, name, value
//   23, 25          [u64] string                      hash: a listpack of name, value, expiry
//   28              length (00 | 01 length) (length length item)...     array: index, tag, item
//   22 of Valkey    length (string string i64)...     hash: name, value, expiry
//
// A field without an expiry has 0, or -1 in Valkey. The types 24 and 25 begin with the earliest
// expiry. In type 24 the fields count from it, so 1 means that time.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/listpack.h"
#include "gateway/rdb/part_words.h"
#include "gateway/rdb/rdb_input.h"
#include "gateway/rdb/stream_reader.h"
#include "gateway/rdb/value_part.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// In Redis, this byte and the metadata of modules can come before the type of a value.
inline constexpr uint8_t kKeyMetadataOpcode =
    static_cast<uint8_t>(RdbOpcode::kMetadataOrSlotImport);
inline constexpr std::string_view kKeyMetadataText = "metadata that modules attach to keys";

void SkipKeyMetadata(RdbInput& input);

// Skips the items of a module, including their end.
void SkipModuleItems(RdbInput& input);

// Returns the name that the module has given its type, such as "ReJSON-RL".
std::string ModuleTypeName(uint64_t id);

// All failures are those of the input.
class ValueReader {
 public:
  ValueReader(RdbInput& input, RdbDialect dialect, const PartLimits& limits = {})
      : input_(input), dialect_(dialect), words_(limits), stream_(input, words_) {}

  // Begins a value that has this type byte. Returns false if it has skipped the value, because NoKV
  // can't store it.
  bool Begin(uint8_t type);

  backend::ObjectType type() const { return layout_.type; }

  static backend::ObjectType TypeOf(uint8_t type, RdbDialect dialect) {
    return LayoutOf(type, dialect).type;
  }

  // Describes a type that Begin() can neither read nor skip. Empty for the others.
  static std::string NameIfUnknown(uint8_t type, RdbDialect dialect);

  bool is_done() const { return is_done_; }

  // The views are valid until the next call of either function. Only the last part can be empty.
  void ReadPart(ValuePart* part);

  // Names what Begin() has skipped, or after the last part, what the parts lack. Empty if nothing.
  std::string_view unsupported() const { return unsupported_; }

 private:
  enum class Shape : uint8_t {
    kUnknown,
    kString,
    kStream,
    kStrings,       // A count, and one string for each element.
    kPairs,         // A count, and two strings for each element.
    kTextScores,    // A count, and a string and a score for each element.
    kBinaryScores,  // The same with binary scores.
    kExpiryFirst,   // As kPairs, with an expiry before each pair.
    kExpiryLast,    // As kPairs, with an expiry after each pair.
    kCompact,       // One string of `form`.
    kTriples,       // The same, with an expiry after each pair.
    kNodes,         // A count, and strings of `form`.
    kMixedNodes,    // The same, but a node can also be one element.
  };

  struct Layout {
    backend::ObjectType type = backend::ObjectType::kString;
    Shape shape = Shape::kUnknown;
    CompactForm form = CompactForm::kListpack;
    StreamReader::Format format = StreamReader::Format::kFirst;
  };

  static Layout LayoutOf(uint8_t type, RdbDialect dialect);

  bool has_elements() const { return left_ > 0 || !compact_.is_done(); }

  void SkipOtherType(uint8_t type);
  void BeginString();
  void ReadElements();
  void ReadElement();
  void ReadNode();
  void ReadCompactElement();
  CompactElement NextCompact();
  void AddExpiry(uint64_t time);
  void AddScore(std::optional<double> score);
  std::string_view ReadStringPart();

  RdbInput& input_;
  const RdbDialect dialect_;
  PartWords words_;
  StreamReader stream_;
  Layout layout_;
  std::string unsupported_;
  bool is_first_ = true;
  bool is_done_ = true;
  uint64_t left_ = 0;   // Elements or nodes that are still in the input.
  std::string buffer_;  // The current node, or the current part of a string.
  uint64_t expiry_base_ms_ = 0;
  std::vector<uint64_t> expiries_ms_;
  CompactReader compact_;
  OpenRdbString string_;
};

}  // namespace nokv::command
