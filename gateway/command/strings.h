// Finds and replaces strings for the commands that change a part of them.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/objects.h"
#include "gateway/text/words.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace nokv::command {

// The result of FindString().
struct FoundString : FoundObject {
  std::string_view text() const { return object == nullptr ? "" : object->payload; }
};

// Replies with WRONGTYPE if the key has another type.
absl::StatusOr<FoundString> FindString(Call& call, std::string_view key);

// Stores `text` with the expiry of `old`, which is null for a new key. Frees the old text if it was
// computed in the same batch.
absl::Status ReplaceString(Call& call, std::string_view key, const backend::Object* old,
                           std::string text);

// Replies with an error and returns false if a string of `size` + `added` bytes would be too long.
bool CheckStringSize(Call& call, size_t size, size_t added);

// Like CheckStringSize(), but checks only the limit of the keyspace, not that of Redis.
bool CheckFitsKeyspace(Call& call, size_t size);

}  // namespace nokv::command
