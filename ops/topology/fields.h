// Reads the members of one JSON object. Checks their types and bounds, and reports errors.
//
// If a member can't be read, the function reports the problem and returns nullopt. The caller
// continues with the next member, so all problems are found in one pass. The constructor gets the
// names of all allowed members.
//
// Thread-safety: none.
#pragma once

#include "ops/topology/document.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace nokv::config {

enum class Need { kRequired, kOptional };
enum class AddressUse { kListen, kReach };

inline constexpr size_t kPathBytesMax = 4096;

struct Field {
  std::string_view name;
  Need need = Need::kRequired;
};

struct Range {
  uint64_t min = 0;
  uint64_t max = 0;
};

class Fields {
 public:
  // Reports an error if `value` is not an object, and for each member that is not in `names`.
  Fields(const Value& value, std::span<const std::string_view> names, ProblemList& problems);

  const Value& value() const { return value_; }

  bool Has(std::string_view name) const { return value_.Find(name) != nullptr; }

  // These functions return nullopt if the member is missing or has an error. They report the error
  // themselves.
  std::optional<uint64_t> Number(Field field, Range range);
  std::optional<std::string> Address(Field field, AddressUse use);
  std::optional<std::string> Path(Field field);
  std::optional<std::string> PathWithId(Field field);  // Must contain {id}.
  std::optional<std::string> Key(Field field);         // Returns the bytes of a region's bound.
  const Value* Object(Field field);
  void AnyString(Field field);

  // Returns the elements of the array. If their number is not in `range`, reports an error and
  // returns an empty span.
  std::span<const Value* const> Array(Field field, Range range);

  // Reports "expected WHAT, found the number 5: WHY" at the member.
  void Expected(const Value& member, std::string_view what, std::string_view why = "");

 private:
  // Returns the member if it is of the kind `kind`. Reports an error for another kind, and for a
  // required member that is missing.
  const Value* Find(Field field, Kind kind, std::string_view expected);

  const Value& value_;
  ProblemList& problems_;
};

}  // namespace nokv::config
