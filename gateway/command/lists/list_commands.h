// Declares the handlers of the commands for lists, for list_family.cc.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/types/list.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace nokv::command {

// list_commands.cc
absl::Status LIndex(Call& call);
absl::Status LInsert(Call& call);
absl::Status LLen(Call& call);
absl::Status LPos(Call& call);
absl::Status LRange(Call& call);
absl::Status LRem(Call& call);
absl::Status LSet(Call& call);
absl::Status LTrim(Call& call);

// list_end_commands.cc
absl::Status LMPop(Call& call);
absl::Status LMove(Call& call);
absl::Status LPop(Call& call);
absl::Status LPush(Call& call);
absl::Status LPushX(Call& call);
absl::Status RPop(Call& call);
absl::Status RPopLPush(Call& call);
absl::Status RPush(Call& call);
absl::Status RPushX(Call& call);

// list_blocking_commands.cc
absl::Status BLMPop(Call& call);
absl::Status BLMove(Call& call);
absl::Status BLPop(Call& call);
absl::Status BRPop(Call& call);
absl::Status BRPopLPush(Call& call);

// Returns the list at the key; it is empty if the key is absent. Returns nullopt if it has replied
// with WRONGTYPE.
absl::StatusOr<std::optional<types::List>> FindList(Call& call, std::string_view key);

struct ListPop {
  types::ListEnd end = types::ListEnd::kFront;
  uint64_t count = 1;
  bool is_array = false;  // False: the reply is one element.
};

// Removes elements from a list that is not empty, and replies with them.
absl::Status AnswerPopped(Call& call, types::List& list, const ListPop& pop);

struct ListPopRequest {
  std::span<const std::string_view> keys;
  ListPop pop = {};
};

// Reads the arguments of LMPOP and BLMPOP, beginning with the number of keys at arguments[first].
// Returns nullopt if it has replied with an error.
std::optional<ListPopRequest> ReadListPopRequest(Call& call, size_t first);

struct ListMove {
  types::ListEnd from = types::ListEnd::kFront;
  types::ListEnd to = types::ListEnd::kFront;
};

// Reads the arguments 3 and 4 of LMOVE and BLMOVE. Returns nullopt if it has replied with an error.
std::optional<ListMove> ReadMove(Call& call);

// Moves an element from the list at argument 1 to the list at argument 2, and replies with it.
// Returns how many other elements the first list has.
absl::StatusOr<uint64_t> MoveElement(Call& call, const ListMove& move);

}  // namespace nokv::command
