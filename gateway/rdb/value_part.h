// A part of a value from a dump or an RDB file, and the function that stores it.
//
// A part has about kPartBytes or kPartElements at most, unless it is one long element. So a value
// of any size can be stored part by part, each in a batch of its own.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

inline constexpr size_t kPartBytes = 1 << 20;
inline constexpr size_t kPartElements = 16 << 10;

struct ValuePart {
  backend::ObjectType type = backend::ObjectType::kString;
  bool is_first = true;
  bool is_last = true;
  // A string has one word in each part, a list its elements, and a set its members. A hash has a
  // name and a value for each field, and a sorted set a member and the 8 bytes of its score for
  // each element. Only StorePart() knows the words of a stream.
  std::vector<std::string_view> words = {};
  // Empty, or the expiry of each field of a hash, with 0 for never.
  std::vector<uint64_t> expiries_ms = {};
};

struct PartTarget {
  int database = 0;
  std::string_view key = {};  // Must fit (KeyFits()), and stay valid until the batch ends.
  uint64_t expiry_ms = 0;     // The last part sets it.
};

// The first part replaces the key's value, and later ones add to it. Copies the words that must
// stay. DataLoss if the parts contradict each other, such as by a member that comes twice; the key
// may have changed then. A collection without elements removes the key.
absl::Status StorePart(backend::Keyspace& keyspace, const PartTarget& target,
                       const ValuePart& part);

// Contradiction() makes that error of StorePart(). IsContradiction() tells it from the errors of
// the keyspace.
absl::Status Contradiction(std::string_view cause);
bool IsContradiction(const absl::Status& status);

// Returns how many words each element of a collection has. Not for streams.
size_t WordsOfElement(backend::ObjectType type);

// Returns true if the first word of each element is a name that must be unique.
bool HasNames(backend::ObjectType type);

bool RepeatsName(backend::ObjectType type, std::span<const std::string_view> words);

}  // namespace nokv::command
