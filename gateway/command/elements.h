// Code that HSCAN, SSCAN and ZSCAN share, and code that HRANDFIELD, SRANDMEMBER, SPOP and
// ZRANDMEMBER share.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/objects.h"
#include "gateway/types/hash.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::command {

// Reads the elements of a hash, a set or a sorted set. The value of an element is that of a field,
// the bytes of a score (types/sorted_set.h), or empty for a set.
struct ElementSource {
  using Visitor = absl::FunctionRef<bool(std::string_view name, std::string_view value)>;

  uint64_t size = 0;
  const backend::Object& object;  // Has a collection if it is large (types/members.h).
  absl::FunctionRef<absl::Status(Visitor)> visit_all;
  const types::Hash* partly_expired = nullptr;  // Set if some records are of expired fields.
};

// How HSCAN, SSCAN or ZSCAN replies with an element: `answer` writes `parts` replies for each.
struct ScanAnswer {
  size_t parts = 1;
  absl::FunctionRef<void(std::string_view name, std::string_view value)> answer;
};

absl::Status AnswerScan(Call& call, uint64_t cursor, const ElementSource& elements,
                        const ScanAnswer& answer);

struct RandomRequest {
  uint64_t count = 1;
  bool may_repeat = true;
  bool wants_values = false;
};

// Reads the count and the option of HRANDFIELD, SRANDMEMBER or ZRANDMEMBER. `option` is the word
// that requests values. Returns nullopt if it has replied with an error.
std::optional<RandomRequest> ReadRandomRequest(Call& call, std::string_view option);

// Returns how many elements ChooseElements() will choose.
uint64_t CountChosen(const ElementSource& elements, const RandomRequest& request);

// Calls `take` with as many random elements as requested, or until `take` returns false. Each
// element has the same chance. The bytes are valid only during the call.
absl::Status ChooseElements(Call& call, const ElementSource& elements, const RandomRequest& request,
                            ElementSource::Visitor take);

// Replies to HRANDFIELD, SRANDMEMBER or ZRANDMEMBER. `answer_value` writes the reply for a value.
absl::Status AnswerRandom(Call& call, const ElementSource& elements, const RandomRequest& request,
                          absl::FunctionRef<void(std::string_view value)> answer_value);

// Replies with the name of one random element, or with null if there are none.
absl::Status AnswerOneRandom(Call& call, const ElementSource& elements);

}  // namespace nokv::command
