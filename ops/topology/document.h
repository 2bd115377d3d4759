// Parses JSON into a tree. Each value knows its position in the text.
//
// JSON libraries drop positions, and if a key occurs twice they keep only the last value. For a
// file that people edit, messages need positions, and a repeated key is an error. So this code
// builds its own tree from the events of the library's parser. Depth and number of values are
// limited.
//
// Thread-safety: values. A Document doesn't change after it was parsed.
#pragma once

#include "ops/topology/problem_list.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::config {

inline constexpr size_t kDepthMax = 8;
inline constexpr size_t kValuesMax = 100'000;

enum class Kind : uint8_t { kNull, kBool, kNumber, kString, kArray, kObject };

struct Value {
  Kind kind = Kind::kNull;
  std::string_view raw;            // Source text. For an array or object only the opening bracket.
  size_t offset = 0;               // Position of `raw` in the text.
  const Value* parent = nullptr;   // Null for the root.
  std::string name;                // Set for members of an object.
  size_t name_offset = 0;          // Position of the name in the text.
  size_t index = 0;                // Position among the parent's children.
  std::string string;              // Set for a kString. Escapes are decoded.
  std::optional<uint64_t> number;  // Set for a kNumber that is whole and not negative.
  std::vector<const Value*> children;

  // Returns the member with that name. Null if there is none, or if this is not an object.
  const Value* Find(std::string_view member) const;

  // Returns the member with that name, or this value if there is none. Used for the positions of
  // messages about a member.
  const Value& FindOrSelf(std::string_view member) const;
};

// Positions of a value and of its name.
Place PlaceOf(const Value& value);
Place PlaceOfName(const Value& value);

// Returns the JSON pointer to the value (RFC 6901).
std::string PointerTo(const Value& value);

// Returns a description for messages, for example "the number 5" or "an object".
std::string Describe(const Value& value);

class Document {
 public:
  // Parses `text`, which must outlive the document. Reports text that is not JSON, is too deep or
  // has too many values, and keys that occur twice in an object.
  Document(std::string_view text, ProblemList& problems);

  Document(const Document&) = delete;  // Values contain pointers to each other.
  Document& operator=(const Document&) = delete;

  // Returns null if the text is not JSON, is too deep or has too many values.
  const Value* root() const { return root_; }

 private:
  std::deque<Value> values_;  // A deque doesn't move its elements.
  const Value* root_ = nullptr;
};

}  // namespace nokv::config
